# DR to pods on the host network. They see the client's address, and respond to it directly. Their nodes must be in a
# subnet of the directors, and their namespace must allow privileged pods. Replace the VIP, which stands here twice.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata: { name: web-dr }
spec:
  addresses: [{ ip: 192.0.2.110 }]
  ports: [{ port: 80 }]
  forwarding: { method: DR }
  healthCheck: { http: { path: / } }
  weightPolicy: { type: CPULimit }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata: { name: web-dr }
spec:
  virtualServiceRef: { name: web-dr }
  podSelector: { matchLabels: { app: web-dr } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web-dr }
spec:
  # The next pod is replaced only after the directors have checked the last one.
  minReadySeconds: 10
  selector: { matchLabels: { app: web-dr } }
  template:
    metadata: { labels: { app: web-dr } }
    spec:
      hostNetwork: true
      initContainers:
        # Gives the node the VIP while the pod runs, and keeps it from replying to ARP for it.
        - name: vip
          image: busybox
          restartPolicy: Always
          securityContext: { privileged: true }
          env: [{ name: VIP, value: 192.0.2.110 }]
          command:
            - sh
            - -ec
            - |
              sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
              ip address replace $VIP/32 dev lo
              trap 'ip address del $VIP/32 dev lo' TERM
              sleep 1000000000 & wait
      containers:
        - name: nginx
          image: nginx
          ports: [{ name: http, containerPort: 80 }]
          readinessProbe: { httpGet: { path: /, port: http }, periodSeconds: 5, timeoutSeconds: 3 }
          resources: { requests: { cpu: 10m }, limits: { cpu: 500m } }
