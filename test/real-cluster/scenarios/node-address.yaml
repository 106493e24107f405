# Beside the Ingress of docs/guides/one-node.md: more ports of node1's address, and an ordinary VIP.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: AddressPool
metadata: { name: more-ports }
spec:
  addresses: [192.0.2.11]
  announce: { node: { ports: [81, 82, 83] } }
  namespaces: [default]
  shareAddressesWith: [lvs-system, default]
  default: true
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: AddressPool
metadata: { name: lan }
spec: { addresses: [192.0.2.120], announce: { l2: {} }, namespaces: [default] }
---
apiVersion: v1
kind: Service
metadata: { name: cluster }
spec:
  type: LoadBalancer
  loadBalancerClass: networking.lvs-operator.io/lvs
  selector: { app: web }
  ports: [{ port: 81, targetPort: 80, nodePort: 30081 }]
---
apiVersion: v1
kind: Service
metadata: { name: local }
spec:
  type: LoadBalancer
  loadBalancerClass: networking.lvs-operator.io/lvs
  externalTrafficPolicy: Local
  selector: { app: web }
  ports: [{ port: 82, targetPort: 80 }]
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: checked }
spec:
  ports: [{ port: 83, targetPort: 80 }]
  healthCheck: { http: { path: /healthz }, timeoutSeconds: 2 }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: checked }
spec: { virtualServiceRef: { name: checked }, podSelector: { matchLabels: { app: web } } }
---
apiVersion: v1
kind: Service
metadata:
  name: vip
  annotations: { networking.lvs-operator.io/addresses: 192.0.2.120 }
spec:
  type: LoadBalancer
  loadBalancerClass: networking.lvs-operator.io/lvs
  selector: { app: web }
  ports: [{ port: 80 }]
