# A redundant load balancer from Git, with Flux: directors on the control plane nodes, and one pool with failover.
#
# Replace the URL with that of your copy of this repository, and REPOSITORY with your registry.
apiVersion: source.toolkit.fluxcd.io/v1
kind: GitRepository
metadata:
  name: lvs-operator
  namespace: flux-system
spec:
  url: https://git.example.org/platform/lvs-operator
  ref: { branch: main }
  interval: 10m
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: lvs-operator
  namespace: flux-system
spec:
  releaseName: lvs-operator
  targetNamespace: lvs-system
  interval: 10m
  # Longer than uninstall.timeoutSeconds.
  timeout: 10m
  chart:
    spec:
      chart: charts/lvs-operator
      # By default, Flux takes a chart from Git again only when its version changes.
      reconcileStrategy: Revision
      sourceRef: { kind: GitRepository, name: lvs-operator }
  install:
    createNamespace: true
  driftDetection: { mode: enabled }
  values:
    image:
      repository: REPOSITORY/lvs-operator
    services:
      withoutClass: true
    director:
      nodes: node-role.kubernetes.io/control-plane
    addressPools:
      public:
        addresses: [192.0.2.10-192.0.2.59]
        namespaces: ['*']
        default: true
        announce: { l2: {} }
