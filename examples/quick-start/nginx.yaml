# The pods that the RealServer in web.yaml selects.
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 3
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - name: nginx
          image: nginx
          # A rollout waits for this probe, and not for the health check: see docs/guides/rollouts.md.
          readinessProbe: { httpGet: { path: /, port: 80 }, periodSeconds: 5, timeoutSeconds: 3 }
          # Weights start in proportion to the CPU limits.
          resources: { requests: { cpu: 10m }, limits: { cpu: 500m } }
