apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web }
spec:
  ports: [{ port: 80 }] # on a virtual IP (VIP) from the default pool
  # The pod with the fewest connections gets the next. For round robin, add:
  # scheduler: wrr
  forwarding: { method: NAT } # examples/forwarding has the other methods
  healthCheck: { http: { path: / } }
  weightPolicy: { type: CapacityEstimate } # from metrics-server
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web }
spec:
  virtualServiceRef: { name: web }
  podSelector: { matchLabels: { app: web } }
