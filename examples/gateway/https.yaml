# HTTPS with a certificate from a Secret in another namespace, and a redirect from HTTP. It requires the L7 switch
# (HAProxy; see docs/http/tls.md). This command allows the L7 switch to read the Secret:
#
#     kubectl create rolebinding lvs-switch-certificates --namespace certificates \
#       --clusterrole lvs-operator-certificates --serviceaccount lvs-system:lvs-switch
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: cafe
spec:
  gatewayClassName: lvs
  listeners:
    - name: http
      port: 80
      protocol: HTTP
    - name: https
      port: 443
      protocol: HTTPS
      hostname: '*.cafe.example.org'
      tls:
        certificateRefs: [{ name: cafe, namespace: certificates }]
---
# Without this grant, only Gateways in the same namespace may use the certificate.
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata:
  name: cafe
  namespace: certificates
spec:
  from: [{ group: gateway.networking.k8s.io, kind: Gateway, namespace: default }]
  to: [{ group: '', kind: Secret, name: cafe }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: cafe-to-https
spec:
  parentRefs: [{ name: cafe, sectionName: http }]
  rules:
    - filters: [{ type: RequestRedirect, requestRedirect: { scheme: https, statusCode: 301 } }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  name: cafe
spec:
  parentRefs: [{ name: cafe, sectionName: https }]
  rules:
    - backendRefs: [{ name: cafe, port: 80 }]
