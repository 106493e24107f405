# What the examples lack: every filter and match, gRPC, TLS to servers, shared ports, drained and missing servers.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web }
spec:
  addresses: [{ ip: 192.0.2.40 }]
  ports: [{ name: http, port: 80 }, { name: plain, port: 81 }]
  drain: { timeoutSeconds: 77 }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: switch }
spec:
  virtualServiceRef: { name: web }
  addresses: [198.51.100.1]
  ports: [{ name: http, port: 8080 }, { name: plain, port: 8081 }]
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: pages }
spec:
  addresses: [198.51.100.11, 198.51.100.12]
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: secure }
spec:
  addresses: [198.51.100.13]
  ports: [{ name: https, port: 443 }]
  healthCheck: { tcp: {} }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: old }
spec: { addresses: [198.51.100.14], ports: [{ port: 80 }], state: Drained }
---
apiVersion: gateway.networking.k8s.io/v1
kind: BackendTLSPolicy
metadata: { name: secure }
spec:
  targetRefs: [{ group: networking.lvs-operator.io, kind: RealServer, name: secure, sectionName: https }]
  validation: { hostname: secure.example.org, wellKnownCACertificates: System }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: BalancingPolicy
metadata: { name: shop, uid: 5f0c2c3e }
spec:
  scheduler: wlc
  requests:
    { persistence: {}, maxConnections: 500, reuseConnections: Always, trustedProxies: [203.0.113.0/24] }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: shop }
spec:
  addresses: [{ value: 192.0.2.40 }]
  infrastructure: { parametersRef: { group: networking.lvs-operator.io, kind: BalancingPolicy, name: shop } }
  listeners: [{ name: http, port: 80, protocol: HTTP, hostname: '*.example.org' }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: calls }
spec:
  addresses: [{ value: 192.0.2.40 }]
  listeners: [{ name: grpc, port: 80, protocol: HTTP, hostname: calls.example.net }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: shop }
spec:
  parentRefs: [{ name: shop }]
  hostnames: [shop.example.org]
  rules:
    - matches:
        - path: { type: Exact, value: /cart }
          method: POST
          headers: [{ name: x-version, value: two }]
          queryParams: [{ name: id, value: '7' }]
      timeouts: { request: 3s }
      backendRefs: [{ group: networking.lvs-operator.io, kind: RealServer, name: secure }]
    - matches:
        - path: { type: RegularExpression, value: '/api/v[0-9]+/.*' }
          headers: [{ type: RegularExpression, name: user-agent, value: '(?i).*bot.*' }]
          queryParams: [{ type: RegularExpression, name: id, value: '\d+' }]
      filters:
        - type: CORS
          cors: { allowOrigins: ['https://*.example.org'], allowMethods: [PUT], allowHeaders: ['*'] }
      backendRefs: [{ group: networking.lvs-operator.io, kind: RealServer, name: secure }]
    - matches: [{ path: { value: /old } }]
      filters:
        - type: RequestRedirect
          requestRedirect:
            { scheme: https, statusCode: 301, path: { type: ReplaceFullPath, replaceFullPath: /new } }
    - matches: [{ path: { value: /v1 } }]
      filters:
        - type: URLRewrite
          urlRewrite:
            { hostname: api.example.org, path: { type: ReplacePrefixMatch, replacePrefixMatch: /v2 } }
        - type: RequestHeaderModifier
          requestHeaderModifier: { set: [{ name: a, value: b }], add: [{ name: c, value: d }], remove: [e] }
        - type: ResponseHeaderModifier
          responseHeaderModifier: { set: [{ name: f, value: g }] }
      backendRefs:
        - { group: networking.lvs-operator.io, kind: RealServer, name: pages, port: 80, weight: 3 }
        - { group: networking.lvs-operator.io, kind: RealServer, name: old }
        - { group: networking.lvs-operator.io, kind: RealServer, name: missing }
---
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata: { name: calls }
spec:
  parentRefs: [{ name: calls }]
  rules:
    - matches: [{ method: { service: shop.Cart, method: Add } }]
      backendRefs: [{ group: networking.lvs-operator.io, kind: RealServer, name: pages, port: 9000 }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: without-gateway }
spec:
  parentRefs: [{ group: networking.lvs-operator.io, kind: VirtualService, name: web, sectionName: plain }]
  rules:
    - backendRefs: [{ group: networking.lvs-operator.io, kind: RealServer, name: pages, port: 80 }]
