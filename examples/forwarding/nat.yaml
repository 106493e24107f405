# NAT to ordinary pods, which need no preparation. Only this method can change the port. The pods see an address of the
# director, because SNAT must bring their responses back to it. Replace the VIP with one of your pool.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web-nat }
spec:
  addresses: [{ ip: 192.0.2.112 }]
  ports: [{ port: 8080, targetPort: http }]
  forwarding: { method: NAT }
  healthCheck: { http: { path: / } }
  weightPolicy: { type: CPULimit }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web-nat }
spec:
  virtualServiceRef: { name: web-nat }
  podSelector: { matchLabels: { app: web-nat } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web-nat }
spec:
  selector: { matchLabels: { app: web-nat } }
  template:
    metadata: { labels: { app: web-nat } }
    spec:
      containers:
        - name: nginx
          image: nginx
          ports: [{ name: http, containerPort: 80 }]
          readinessProbe: { httpGet: { path: /, port: http }, periodSeconds: 5, timeoutSeconds: 3 }
          resources: { requests: { cpu: 10m }, limits: { cpu: 500m } }
