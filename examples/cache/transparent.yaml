# A transparent cache: the director is the clients' gateway, and sends their HTTP requests to three Squids.
# See docs/guides/transparent-cache.md.
#
# An administrator decides whose traffic a namespace may intercept.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: AddressPool
metadata:
  name: caches
spec:
  namespaces: [default]
  realServerCIDRs: [198.51.100.0/24, '2001:db8:5::/64']
  intercept:
    sourceRanges: [192.0.2.0/24, '2001:db8:c::/64']
    networks: [0.0.0.0/0, '::/0']
    ports:
      - port: 80
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: squid
spec:
  addresses:
    - { network: 0.0.0.0/0, pool: caches }
    - { network: '::/0', pool: caches }
  ports:
    - port: 80
  sourceRanges: [192.0.2.0/24, '2001:db8:c::/64']
  # Each site stays with one cache, so no page is stored twice.
  scheduler: lblc
  forwarding:
    method: DR
  healthCheck:
    port: 3128
    tcp: {}
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: squid
spec:
  virtualServiceRef:
    name: squid
  addresses:
    - 198.51.100.11
    - 198.51.100.12
    - 198.51.100.13
    - 2001:db8:5::11
    - 2001:db8:5::12
    - 2001:db8:5::13
  # For lblc, the weight is the number of active connections above which a cache is overloaded.
  weight: 1000
