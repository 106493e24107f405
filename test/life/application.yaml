apiVersion: v1
kind: Pod
metadata: { name: web, namespace: default, labels: { app: web } }
spec:
  containers: [{ name: web, image: web }]
---
apiVersion: v1
kind: Service
metadata: { name: web, namespace: default }
spec:
  selector: { app: web }
  ports: [{ port: 8080 }]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: web, namespace: default }
spec:
  ingressClassName: lvs
  rules:
    - host: web.example.org
      http:
        paths: [{ path: /, pathType: Prefix, backend: { service: { name: web, port: { number: 8080 } } } }]
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: shop, namespace: default }
spec:
  addresses: [{ ip: 203.0.113.33 }]
  ports: [{ name: http, port: 80 }]
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: shop, namespace: default }
spec:
  virtualServiceRef: { name: shop }
  podSelector: { matchLabels: { app: web } }
  ports: [{ name: http, port: 8080 }]
