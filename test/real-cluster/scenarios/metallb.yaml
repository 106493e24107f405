# A cluster that MetalLB serves. No package has MetalLB, so its controller is an idle pod, the scenario writes the
# statuses as MetalLB would, and programs/speaker.pl answers ARP.
apiVersion: v1
kind: Namespace
metadata: { name: metallb-system }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: controller, namespace: metallb-system }
spec:
  selector: { matchLabels: { component: controller } }
  template:
    metadata: { labels: { component: controller } }
    spec:
      containers: [{ name: controller, image: 'pause:1' }]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: speaker, namespace: metallb-system }
spec:
  selector: { matchLabels: { component: speaker } }
  template:
    metadata: { labels: { component: speaker } }
    spec:
      hostNetwork: true
      # MetalLB's speakers elect a node for each address. With the policy Local, it has a pod of the Service.
      nodeSelector: { kubernetes.io/hostname: NODE }
      containers:
        - name: speaker
          image: perl
          args: [/programs/speaker.pl, 192.0.2.143, 192.0.2.145, 192.0.2.147, 192.0.2.153]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: { name: office, namespace: metallb-system }
spec:
  addresses: [192.0.2.140-192.0.2.149]
---
apiVersion: metallb.io/v1beta1
kind: IPAddressPool
metadata: { name: reserved, namespace: metallb-system }
spec:
  addresses: [192.0.2.152/30]
  autoAssign: false
  serviceAllocation: { namespaces: [default] }
---
apiVersion: metallb.io/v1beta1
kind: L2Advertisement
metadata: { name: all, namespace: metallb-system }
---
apiVersion: v1
kind: Service
metadata:
  name: automatic
  labels: { from: metallb }
spec: { type: LoadBalancer, selector: { app: shop }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Service
metadata:
  name: pinned
  labels: { from: metallb }
  annotations: { metallb.io/loadBalancerIPs: 192.0.2.145 }
spec: { type: LoadBalancer, externalTrafficPolicy: Local, selector: { app: shop }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Service
metadata:
  name: sharing-80
  labels: { from: metallb }
  annotations: { metallb.io/allow-shared-ip: site }
spec: { type: LoadBalancer, selector: { app: shop }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Service
metadata:
  name: sharing-8080
  labels: { from: metallb }
  annotations: { metallb.io/allow-shared-ip: site }
spec: { type: LoadBalancer, selector: { app: shop }, ports: [{ port: 8080, targetPort: 80 }] }
---
apiVersion: v1
kind: Service
metadata:
  name: pooled
  labels: { from: metallb }
  annotations: { metallb.universe.tf/address-pool: reserved }
spec: { type: LoadBalancer, selector: { app: shop }, ports: [{ port: 80 }] }
