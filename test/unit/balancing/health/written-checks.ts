const pem = '-----BEGIN CERTIFICATE-----\nAA==\n-----END CERTIFICATE-----\n';

/** Health checks as users write them, with the fields that a rule refuses. */
export const writtenChecks: [scenario: string, written: object, ...fields: string[]][] = [
  ['tcp alone', { tcp: {} }],
  [
    'http with everything',
    {
      http: {
        method: 'HEAD',
        path: '/x',
        host: 'a:80',
        headers: [{ name: 'X', value: '' }],
        statuses: ['204'],
        body: { contains: 'x' },
      },
    },
  ],
  ['https', { https: { tls: { caBundle: pem, serverName: 'a.example', minVersion: 'TLSv1.3' } } }],
  ['a mail server', { smtp: { startTls: {} }, port: 25 }],
  ['no type at all', {}, ''],
  ['two types', { tcp: {}, icmp: {} }, ''],
  ['a timeout above the interval', { tcp: {}, intervalSeconds: 2, timeoutSeconds: 3 }],
  ['bytes in no form', { tcp: { send: {} } }, 'tcp.send'],
  [
    'bytes in two forms',
    { udp: { payload: { text: 'a', hex: '61' }, expect: { text: 'a' } } },
    'udp.payload',
  ],
  ['a body to match by nothing', { http: { body: {} } }, 'http.body'],
  [
    'a header that the probe sets',
    { http: { headers: [{ name: 'hOst', value: 'b' }] } },
    'http.headers[0].name',
  ],
  [
    'a header that frames the message',
    { https: { headers: [{ name: 'Transfer-Encoding', value: 'b' }] } },
    'https.headers[0].name',
  ],
  ['statuses that end before they begin', { http: { statuses: ['399-200'] } }, 'http.statuses[0]'],
];
