import { healthCheckTypes } from '#api';
import { realServer, virtualService, type RefusalRow } from './objects.ts';

/** Rows of `refusals` about health checks. */
export const healthRefusals: readonly RefusalRow[] = [
  [
    'a health check without a type',
    virtualService({ healthCheck: {} }),
    `HealthCheckInvalid: spec.healthCheck needs exactly one of ${healthCheckTypes.join(', ')}`,
  ],
  [
    'a health check with two types',
    realServer({ healthCheck: { tcp: {}, icmp: {} } }),
    `HealthCheckInvalid: spec.healthCheck needs exactly one of ${healthCheckTypes.join(', ')}, ` +
      'and has tcp and icmp',
  ],
  [
    'a further request with two expectations',
    virtualService({
      healthCheck: { http: { additionalRequests: [{ body: { contains: 'up', matches: 'up' } }] } },
    }),
    'HealthCheckInvalid: spec.healthCheck.http.additionalRequests[0].body needs exactly one of contains, matches and md5',
  ],
  [
    'a health check with its port where a Kubernetes probe has it',
    virtualService({ healthCheck: { http: { path: '/', port: 8080 } } }),
    'UnknownField: spec.healthCheck.http.port belongs one level up; write it as healthCheck.port, beside the type of the check',
  ],
  [
    'a health check with a digest beside a text',
    virtualService({ healthCheck: { http: { body: { contains: 'up', md5: '0'.repeat(32) } } } }),
    'HealthCheckInvalid: spec.healthCheck.http.body needs exactly one of contains, matches and md5',
  ],
  [
    'a health check by silence that ends before a missing host is noticed',
    virtualService({ healthCheck: { udp: {} } }),
    'HealthCheckInvalid: spec.healthCheck.timeoutSeconds is below 4, and a udp check without expect needs 3 ' +
      'seconds to detect that a host is down',
  ],
  [
    'a health check by silence through a virtual service',
    realServer({
      healthCheck: { udp: {}, intervalSeconds: 5, timeoutSeconds: 4, through: 'virtualService' },
    }),
    'HealthCheckInvalid: spec.healthCheck.through needs udp.expect: a packet that the server drops is silence, too',
  ],
  [
    'a health check with a header that the probe sets',
    realServer({ healthCheck: { http: { headers: [{ name: 'Host', value: 'x' }] } } }),
    'HealthCheckInvalid: spec.healthCheck.http.headers[0].name is set by the probe itself',
  ],
  [
    'a health check with authorities from two places',
    virtualService({
      healthCheck: {
        https: { tls: { caBundle: '-----BEGIN CERTIFICATE-----\nAA==\n', caBundleRef: { name: 'ca' } } },
      },
    }),
    'HealthCheckInvalid: spec.healthCheck.https.tls.caBundleRef has no effect beside caBundle; remove one of them',
  ],
  [
    'a health check with a key that no ConfigMap has',
    realServer({ healthCheck: { smtp: { startTls: { caBundleRef: { name: 'ca', key: 'a/b' } } } } }),
    'InvalidValue: spec.healthCheck.smtp.startTls.caBundleRef.key must be a key: letters, digits, "-", "_" and ".", ' +
      'not "a/b"',
  ],
  [
    'a health check with a Secret of another namespace',
    virtualService({
      healthCheck: { grpc: { tls: { clientCertificateRef: { name: 'a', namespace: 'b' } } } },
    }),
    'UnknownField: spec.healthCheck.grpc.tls.clientCertificateRef.namespace is not a field here; known fields are name',
  ],
  [
    'a health check with bytes in two forms',
    virtualService({ healthCheck: { tcp: { send: { text: 'a', hex: '61' } } } }),
    'HealthCheckInvalid: spec.healthCheck.tcp.send needs exactly one of text and hex',
  ],
];
