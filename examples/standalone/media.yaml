# Media: responses are much larger than requests, so direct server return helps most here.
#
# Video over HTTP. A new viewer goes to the server with the fewest connections.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: streaming
spec:
  addresses:
    - ip: 192.0.2.40
  ports:
    - port: 443
  scheduler: wlc
  forwarding:
    method: DR
  healthCheck:
    https:
      path: /healthz
      host: video.example.org
      tls:
        serverName: video.example.org
  drain:
    # Lets viewers finish a two-hour film.
    timeoutSeconds: 7200
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: streaming
spec:
  virtualServiceRef:
    name: streaming
  addresses:
    - 198.51.100.61
    - 198.51.100.62
---
# Voice: a call is set up on port 5060 and then uses one of many media ports. All of them must reach the same server,
# so they form one persistent service. A port range requires portGrouping Together.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: voice
spec:
  addresses:
    - ip: 192.0.2.41
  ports:
    - name: sip
      protocol: UDP
      port: 5060
    - name: rtp
      protocol: UDP
      port: 16384
      endPort: 32767
  portGrouping: Together
  scheduler: wlc
  forwarding:
    method: DR
  persistence:
    timeoutSeconds: 900
  healthCheck:
    # A SIP server responds to OPTIONS from any client. rport makes it respond to the source port of the probe.
    udp:
      payload:
        text: "OPTIONS sip:ping@probe.example.org SIP/2.0\r\n\
          Via: SIP/2.0/UDP probe.example.org;rport;branch=z9hG4bKprobe\r\n\
          Max-Forwards: 1\r\n\
          From: <sip:probe@probe.example.org>;tag=probe\r\n\
          To: <sip:ping@probe.example.org>\r\n\
          Call-ID: probe@probe.example.org\r\n\
          CSeq: 1 OPTIONS\r\n\
          Content-Length: 0\r\n\r\n"
      expect:
        text: SIP/2.0
    port: 5060
  drain:
    # A director cannot see the end of a UDP flow, so calls in progress get ten minutes.
    timeoutSeconds: 600
    udpSeconds: 600
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: voice
spec:
  virtualServiceRef:
    name: voice
  addresses:
    - 198.51.100.71
    - 198.51.100.72
---
# Logs over UDP, from a few senders that never stop. Each sender would normally be one endless flow to one collector.
# onePacket schedules every datagram separately.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: log-collector
spec:
  addresses:
    - ip: 192.0.2.42
  ports:
    - protocol: UDP
      port: 514
  scheduler: rr
  onePacket: true
  # A collector never responds, so the probe fails only if the port is closed or the host is unreachable.
  healthCheck:
    udp: {}
    intervalSeconds: 5
    timeoutSeconds: 4
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: log-collector
spec:
  virtualServiceRef:
    name: log-collector
  addresses:
    - 198.51.100.81
    - 198.51.100.82
