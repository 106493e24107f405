# Weights that the controller computes. Start with the first policy; docs/guides/weights.md helps you choose.
#
# `type: Static`, the default, uses the configured weights of the RealServers. Directors apply a return to Static at
# once, even without a controller.
#
# Weights from the CPU limits of the pods. This needs no metrics.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: catalogue
spec:
  ports:
    - name: http
      port: 80
  weightPolicy:
    type: CPULimit
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: catalogue
spec:
  virtualServiceRef:
    name: catalogue
  podSelector:
    matchLabels:
      app.kubernetes.io/name: catalogue
  ports:
    - name: http
      port: 8080
---
# Weights from cluster metrics, for servers whose differences do not show in their limits.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: search
spec:
  ports:
    - name: http
      port: 80
  # wrr, wlc, sed and nq treat weights as shares. With any other scheduler, the policy is rejected.
  scheduler: wlc
  weightPolicy:
    # Uses the connections that each pod completes per CPU, and its backlog.
    type: CapacityEstimate
    # The default source is metrics.k8s.io, so install metrics-server. If all pods have CPU limits or requests, the
    # initial weights are proportional to them and are about right from the start.
    metrics:
      source: PodMetrics
    # Bounds of each weight, as a percentage of its base. These are the defaults.
    minPercent: 10
    maxPercent: 400
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: search
spec:
  virtualServiceRef:
    name: search
  podSelector:
    matchLabels:
      app.kubernetes.io/name: search
  ports:
    - name: http
      port: 8080
---
# Weights from Prometheus, for clusters without metrics-server or for a better load signal than CPU. The controller
# flag --prometheus-url selects the Prometheus.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: render
spec:
  ports:
    - name: http
      port: 80
  scheduler: wlc
  weightPolicy:
    type: CapacityEstimate
    metrics:
      source: Prometheus
      prometheus:
        # One sample for each container. That of the application counts.
        query: sum by (namespace, pod, container) (rate(container_cpu_usage_seconds_total{namespace="default", pod=~"render-.*", container!=""}[2m]))
        # The range of rate(), so that connections are counted over the same window. It must hold two scrapes.
        windowSeconds: 120
        unit: Cores
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: render
spec:
  virtualServiceRef:
    name: render
  podSelector:
    matchLabels:
      app.kubernetes.io/name: render
  ports:
    - name: http
      port: 8080
---
# Weights from load reports of the servers, for when CPU is not the bottleneck. Directors poll GET /load on port 9500
# of each pod, which returns an ORCA report such as {"application_utilization": 0.7}, where 1 is full.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: transcode
spec:
  ports:
    - name: http
      port: 80
  scheduler: wlc
  weightPolicy:
    type: CapacityEstimate
    metrics:
      source: Endpoint
      endpoint:
        protocol: ORCA
        port: 9500
        path: /load
        intervalSeconds: 10
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: transcode
spec:
  virtualServiceRef:
    name: transcode
  podSelector:
    matchLabels:
      app.kubernetes.io/name: transcode
  ports:
    - name: http
      port: 8080
---
# Weights from the ratio of open to completed connections, which directors observe. This needs no metrics and no
# support from the pods. Do not use it for connections that stay open while idle, such as keep-alive.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: images
spec:
  ports:
    - name: http
      port: 80
  scheduler: wlc
  weightPolicy:
    type: InFlight
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: images
spec:
  virtualServiceRef:
    name: images
  podSelector:
    matchLabels:
      app.kubernetes.io/name: images
  ports:
    - name: http
      port: 8080
