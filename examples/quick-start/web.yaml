apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web }
spec:
  ports: [{ port: 80 }] # on a virtual IP (VIP) from the default pool
  # With recommended.yaml, the pods take turns. For long-lived connections, add:
  # scheduler: wlc
  forwarding: { method: NAT } # examples/forwarding has the other methods
  healthCheck:
    http: { path: / }
    flapDamping: false # a pod returns as soon as it passes
  # Weights follow the pods' backlogs. To follow their CPU usage instead, add:
  # weightPolicy: { type: CapacityEstimate }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web }
spec:
  virtualServiceRef: { name: web }
  podSelector: { matchLabels: { app: web } }
