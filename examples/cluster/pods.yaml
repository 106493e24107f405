# The basic case: all pods with a label are the real servers of a VIP.
#
# A pod gets connections as soon as it is ready. A terminating pod gets no new ones, and its open ones have the time
# set in `drain` below. The terminationGracePeriodSeconds of the pod should be at least as long.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: frontend
spec:
  # Without addresses, it gets one IPv4 address from the default pool and keeps it until it is deleted.
  ports:
    - name: http
      port: 80
    - name: https
      port: 443
  scheduler: wrr
  # NAT is the default. Pods get SNAT so that their responses return through the director, and they see the director
  # as their client. If the director is the gateway of the pods, set sourceNAT: false.
  forwarding:
    method: NAT
  drain:
    timeoutSeconds: 60
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: frontend
spec:
  virtualServiceRef:
    name: frontend
  podSelector:
    matchLabels:
      app.kubernetes.io/name: frontend
  # Container ports, matched to the virtual ports by name.
  ports:
    - name: http
      port: 8080
    - name: https
      port: 8443
