# TUN to pods on the host network. They see the client's address, and respond to it directly. Their nodes may be behind
# a router, and their namespace must allow privileged pods. Replace the VIP, which stands here twice.
# docs/guides/direct-routing.md says what large uploads need, and why ordinary pods do not work.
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
  # The next pod is replaced only after the directors have checked the last one.
  minReadySeconds: 10
  selector: { matchLabels: { app: web-tun } }
  template:
    metadata: { labels: { app: web-tun } }
    spec:
      hostNetwork: true
      initContainers:
        # Gives the node a tunnel and the VIP while the pod runs, and keeps it from replying to ARP for it.
        - name: vip
          image: busybox
          restartPolicy: Always
          securityContext: { privileged: true }
          env: [{ name: VIP, value: 192.0.2.111 }]
          command:
            - sh
            - -ec
            - |
              sysctl -w net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
              ip address replace $VIP/32 dev lo
              ip link set tunl0 up
              sysctl -w net.ipv4.conf.tunl0.rp_filter=2
              ip address replace $VIP/32 dev tunl0
              trap 'ip address del $VIP/32 dev lo; ip address del $VIP/32 dev tunl0' TERM
              sleep 1000000000 & wait
      containers:
        - name: nginx
          image: nginx
          ports: [{ name: http, containerPort: 80 }]
          readinessProbe: { httpGet: { path: /, port: http }, periodSeconds: 5, timeoutSeconds: 3 }
          resources: { requests: { cpu: 10m }, limits: { cpu: 500m } }
