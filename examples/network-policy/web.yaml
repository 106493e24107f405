# Closes every port of the quick start's pods, except the one behind the VirtualService.
#
# It names no sources, because a pod network may see the client, the director, or an address of its overlay.
# To restrict clients, set sourceRanges in the VirtualService, or loadBalancerSourceRanges in a Service.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: web }
spec:
  podSelector: { matchLabels: { app: web } }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 80 }] # add the port of the health check if it differs
