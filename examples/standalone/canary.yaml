# A canary release: two RealServers with different weights behind one VirtualService. A weight applies to each
# address, so the split is 3 × 90 = 270 to 1 × 30 = 30, and the new version gets one connection in ten. You can edit
# the weights under traffic; open connections do not move.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: shop
spec:
  addresses:
    - ip: 192.0.2.55
  ports:
    - name: https
      port: 443
  # With wrr, the split is exact. Least-connection schedulers would balance open connections instead.
  scheduler: wrr
  # Keep it exact at equal weights too, where wrr would otherwise send less to a server with a backlog.
  slowStart: { durationSeconds: 0 }
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: shop-stable
spec:
  virtualServiceRef:
    name: shop
  addresses:
    - 198.51.100.101
    - 198.51.100.102
    - 198.51.100.103
  ports:
    - name: https
      port: 8443
  weight: 90
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: shop-canary
spec:
  virtualServiceRef:
    name: shop
  addresses:
    - 198.51.100.104
  ports:
    - name: https
      port: 8443
  weight: 30
  # To remove the canary without losing connections, set Drained. Then delete the object.
  state: Enabled
