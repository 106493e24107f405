# Caches: a client should always reach the same server, because that server has its data.
#
# mh (Maglev hashing) hashes the client address, and moves few clients when a server is added or removed. With
# mh-fallback, the clients of a drained server use another one instead of being rejected.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: memcached
spec:
  addresses:
    - ip: 192.0.2.20
  ports:
    - port: 11211
  scheduler: mh
  schedulerFlags: [mh-fallback]
  forwarding:
    method: DR
  # The cache has no password, so only nearby hosts may connect.
  sourceRanges:
    - 198.51.100.0/24
  healthCheck:
    tcp:
      send:
        text: "version\r\n"
      expect:
        text: VERSION
  drain:
    # Lost cache entries can be fetched again, so a short drain is enough.
    timeoutSeconds: 30
    settleSeconds: 5
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: memcached
spec:
  virtualServiceRef:
    name: memcached
  addresses:
    - 198.51.100.31
    - 198.51.100.32
    - 198.51.100.33
---
# Read replicas of a database cache. sh-port also hashes the client port, so that the connections of one large client
# are spread across all replicas.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: redis-replicas
spec:
  addresses:
    - ip: 192.0.2.21
  ports:
    - port: 6379
  scheduler: sh
  schedulerFlags: [sh-fallback, sh-port]
  sourceRanges:
    - 198.51.100.0/24
  forwarding:
    # The clients are in the servers' own network. Without SNAT, responses would bypass the director.
    sourceNAT: true
  healthCheck:
    # A replica that is still loading its data responds with an error.
    tcp:
      send:
        text: "PING\r\n"
      expect:
        text: +PONG
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: redis-replicas
spec:
  virtualServiceRef:
    name: redis-replicas
  addresses:
    - 198.51.100.41
    - 198.51.100.42
---
# Caching proxies in front of a website. They take turns, and each keeps its own copy of a page. lblc, lblcr and dh
# would use only one of them, because all requests go to one address; they are for the transparent cache in ../cache.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: page-cache
spec:
  addresses:
    - ip: 192.0.2.22
  ports:
    - port: 80
  scheduler: wrr
  healthCheck:
    # The proxy responds to this path itself. A cached page would say nothing about it.
    http:
      path: /healthz
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: page-cache
spec:
  virtualServiceRef:
    name: page-cache
  addresses:
    - 198.51.100.45
    - 198.51.100.46
  ports:
    - port: 3128
