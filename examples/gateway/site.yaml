# One site shared by three teams. It requires the L7 switch (HAProxy): set the chart value switch.enabled
# (docs/http/gateways.md).
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: site
  namespace: platform
  annotations:
    # Preserves client addresses. The nodes must be in a subnet of the directors.
    networking.lvs-operator.io/forwarding: DR
spec:
  gatewayClassName: lvs
  listeners:
    - name: http
      protocol: HTTP
      port: 80
      hostname: '*.example.org'
      allowedRoutes: { namespaces: { from: All } }
---
# The canary gets the requests that opt in, and one in ten of the others.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: shop
  namespace: shop
spec:
  parentRefs: [{ name: site, namespace: platform }]
  hostnames: [www.example.org]
  rules:
    - matches: [{ headers: [{ name: x-canary, value: always }] }]
      backendRefs: [{ name: shop-next, port: 80 }]
    - backendRefs:
        - { name: shop, port: 80, weight: 90 }
        - { name: shop-next, port: 80, weight: 10 }
---
# Another team on the same hostname.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: search
  namespace: search
spec:
  parentRefs: [{ name: site, namespace: platform }]
  hostnames: [www.example.org]
  rules:
    - matches: [{ path: { type: PathPrefix, value: /search } }]
      filters:
        - type: URLRewrite
          urlRewrite: { path: { type: ReplacePrefixMatch, replacePrefixMatch: / } }
      backendRefs: [{ name: search, port: 80 }]
---
# gRPC has its own hostname. The pods speak HTTP/2 without TLS.
apiVersion: gateway.networking.k8s.io/v1
kind: GRPCRoute
metadata:
  name: cart
  namespace: shop
spec:
  parentRefs: [{ name: site, namespace: platform }]
  hostnames: [grpc.example.org]
  rules:
    - matches: [{ method: { service: shop.Cart } }]
      backendRefs: [{ name: cart, port: 8080 }]
