# Values for a new installation that are better than the chart's defaults. Pass this file to "helm install" with
# --values, before any file of your own. The defaults never change, so that an upgrade keeps what you have.
#
# Do not pass it to "helm upgrade": a later version of this file may change how your services behave. There,
# --reset-then-reuse-values keeps the values that you have installed with.

priorityClasses:
  # A kubelet that is short of disk space or memory evicts all pods but the critical ones, and the VIPs go with the last
  # director. If a ResourceQuota or a policy forbids this class in your cluster, use lvs-director.
  director: system-node-critical

crds:
  # Services, and VirtualServices that name no scheduler, get round robin. With wlc, a pod that fails requests at once
  # attracts most of them. Name wlc for long-lived connections, such as those of databases, WebSockets and MQTT.
  defaultScheduler: wrr

ingress:
  # Ingresses get the body sizes, rate limits and canaries that their annotations ask for, as with ingress-nginx. Rate
  # limits do nothing until the Gateway sees client addresses (docs/guides/keep-the-client-ip.md).
  enforceLimits: true
  serveCanaries: true
