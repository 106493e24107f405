# Pods that serve HTTPS and require a client certificate. In addition to pod readiness, every director probes them
# over the network path that clients use. docs/reference/health-checks.md covers all check types and their timing.
#
# The ConfigMap and the Secret are in this namespace. A RoleBinding allows the directors to read them:
#   kubectl create configmap shop-ca --from-file=ca.crt
#   kubectl create secret tls probe-client --cert=probe.crt --key=probe.key
#   kubectl create rolebinding lvs-check-references --clusterrole=lvs-operator-check-references \
#     --serviceaccount=lvs-directors:lvs-director
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: shop
spec:
  ports:
    - name: https
      port: 443
  scheduler: wrr
  healthCheck:
    https:
      path: /healthz
      statuses: ['200']
      tls:
        # The name to send as SNI and to verify. Pod addresses change, so the certificate does not contain them.
        serverName: shop.example.org
        caBundleRef:
          name: shop-ca
        clientCertificateRef:
          name: probe-client
    # Marked down after two consecutive failures: within 4 s for a closed port, and within 5 s without a response.
    intervalSeconds: 2
    timeoutSeconds: 1
    failureThreshold: 2
  # Half of the pods must be up. Otherwise there is an event, a condition and an alert.
  quorum:
    minimumPercent: 50
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: shop
spec:
  virtualServiceRef:
    name: shop
  podSelector:
    matchLabels:
      app.kubernetes.io/name: shop
  ports:
    - name: https
      port: 8443
