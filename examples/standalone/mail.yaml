# A mail system on one address. Anyone may deliver mail, but only internal networks may submit and read it. Each
# service has a health check in its own protocol, so a hung mail server gets no new connections.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: mail-incoming
spec:
  addresses:
    - ip: 192.0.2.30
  ports:
    - name: smtp
      port: 25
  scheduler: wlc
  healthCheck:
    # Sends EHLO, starts TLS and quits. The certificate must be valid for the name that other mail servers use.
    smtp:
      heloName: probe.example.org
      startTls:
        serverName: mx.example.org
    # A mail server may delay its greeting while it checks the client.
    intervalSeconds: 10
    timeoutSeconds: 5
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: mail-incoming
spec:
  virtualServiceRef:
    name: mail-incoming
  addresses:
    - 198.51.100.51
    - 198.51.100.52
  # The mail server runs without privileges, on a high port.
  ports:
    - name: smtp
      port: 2525
---
# One program serves submission over implicit TLS (465) and STARTTLS (587), so one probe covers both ports.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: mail-submission
spec:
  addresses:
    - ip: 192.0.2.30
  ports:
    - name: submissions
      port: 465
    - name: submission
      port: 587
  scheduler: lc
  sourceRanges:
    - 198.51.100.0/24
    - 203.0.113.0/24
  forwarding:
    # Some clients are in the servers' own network, and without SNAT their responses would bypass the director. The
    # servers then see the director as the client, so they must require a login and not trust its address.
    sourceNAT: true
  healthCheck:
    smtp:
      heloName: probe.example.org
    port: 587
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: mail-submission
spec:
  virtualServiceRef:
    name: mail-submission
  addresses:
    - 198.51.100.51
    - 198.51.100.52
---
# An IMAP server greets first, with "* OK" if it accepts clients and "* BYE" if it does not.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: mail-imap
spec:
  addresses:
    - ip: 192.0.2.30
  ports:
    - port: 143
  scheduler: lc
  sourceRanges:
    - 198.51.100.0/24
    - 203.0.113.0/24
  forwarding:
    sourceNAT: true
  drain:
    # Mail clients keep IMAP connections open all day. After a drain of one hour, they have to reconnect.
    timeoutSeconds: 3600
  healthCheck:
    tcp:
      expect:
        text: '* OK'
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: mail-imap
spec:
  virtualServiceRef:
    name: mail-imap
  addresses:
    - 198.51.100.51
    - 198.51.100.52
---
# A POP3 server also greets first. The probe sends QUIT, so that the server does not log a lost connection.
apiVersion: networking.lvs-operator.io/v1alpha1
kind: VirtualService
metadata:
  name: mail-pop3
spec:
  addresses:
    - ip: 192.0.2.30
  ports:
    - port: 110
  scheduler: lc
  sourceRanges:
    - 198.51.100.0/24
    - 203.0.113.0/24
  forwarding:
    sourceNAT: true
  healthCheck:
    tcp:
      send:
        text: "QUIT\r\n"
      expect:
        text: '+OK'
---
apiVersion: networking.lvs-operator.io/v1alpha1
kind: RealServer
metadata:
  name: mail-pop3
spec:
  virtualServiceRef:
    name: mail-pop3
  addresses:
    - 198.51.100.51
    - 198.51.100.52
