apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web }
spec:
  ports: [{ port: 80 }] # on a virtual IP (VIP) from the default pool
  # With recommended.yaml, the pods take turns. For long-lived connections, add:
  # scheduler: wlc
  forwarding: { method: NAT } # examples/forwarding has the other methods
  healthCheck: { http: { path: / } }
  # For weights that follow the pods' CPU usage in metrics-server, add:
  # weightPolicy: { type: CapacityEstimate }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web }
spec:
  virtualServiceRef: { name: web }
  podSelector: { matchLabels: { app: web } }
