# TUN
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web-tun }
spec:
  addresses: [{ ip: 192.0.2.111 }]
  ports: [{ port: 80 }]
  forwarding: { method: TUN }
  healthCheck: { http: { path: / } }
  weightPolicy: { type: CPULimit }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web-tun }
spec:
  virtualServiceRef: { name: web-tun }
  podSelector: { matchLabels: { app: web-tun } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web-tun }
spec:
  selector: { matchLabels: { app: web-tun } }
  template:
    metadata: { labels: { app: web-tun } }
    spec:
      initContainers:
        - name: tunnel
          image: busybox
          securityContext: { privileged: true }
          env: [{ name: VIP, value: 192.0.2.111 }]
          command:
            - sh
            - -ec
            - |
              ip link set tunl0 up
              ip address replace $VIP/32 dev tunl0
              sysctl -w net.ipv4.conf.tunl0.rp_filter=2
      containers:
        - name: nginx
          image: nginx
          ports: [{ name: http, containerPort: 80 }]
          readinessProbe: { httpGet: { path: /, port: http }, periodSeconds: 5, timeoutSeconds: 3 }
          resources: { requests: { cpu: 10m }, limits: { cpu: 500m } }
