# A BalancingPolicy holds settings that Gateways and routes lack: here, a scheduler for the long-lived connections of
# Redis, health checks and a one-minute drain.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: BalancingPolicy
metadata:
  name: checked
  namespace: shop
spec:
  scheduler: wlc
  healthCheck: { tcp: {}, intervalSeconds: 2, timeoutSeconds: 1 }
  drain: { timeoutSeconds: 60 }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: checked
  namespace: shop
spec:
  gatewayClassName: lvs
  addresses: [{ value: 192.0.2.20 }]
  listeners: [{ name: cache, protocol: TCP, port: 6379 }]
  infrastructure:
    parametersRef: { group: networking.lvs-operator.io, kind: BalancingPolicy, name: checked }
---
# The Service is in another namespace. Its owner allows TCPRoutes in shop to use it.
apiVersion: gateway.networking.k8s.io/v1
kind: TCPRoute
metadata:
  name: cache
  namespace: shop
spec:
  parentRefs: [{ name: checked }]
  rules:
    - backendRefs: [{ name: cache, namespace: storage, port: 6379 }]
---
apiVersion: gateway.networking.k8s.io/v1
kind: ReferenceGrant
metadata:
  name: shop
  namespace: storage
spec:
  from: [{ group: gateway.networking.k8s.io, kind: TCPRoute, namespace: shop }]
  to: [{ group: '', kind: Service, name: cache }]
