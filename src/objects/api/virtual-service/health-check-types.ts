import type * as z from 'zod';
import { choice, fields, flag, label, list, objectName, text } from '../schema/fields.ts';

const hostName = (description: string) =>
  text(
    `${description}, such as www.example.org`,
    /^[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([-A-Za-z0-9_]*[A-Za-z0-9_])?)*$/,
    253,
  );

/** The schema of the bytes that a probe sends or expects: `text` for what YAML can express, or `hex` for any bytes. */
const bytesSchema = (purpose: string) =>
  fields({
    text: text(`text for ${purpose}, at most 1024 characters`, /^[\s\S]+$/, 1024)
      .optional()
      .describe('The bytes as a string. For escapes such as "\\r\\n", use YAML double quotes.'),
    hex: text('bytes in hex, such as 0d0a, at most 1024 of them', /^([0-9A-Fa-f]{2})+$/, 2048)
      .optional()
      .describe('The bytes in hexadecimal.'),
  });

const tlsSchema = fields({
  insecureSkipVerify: flag()
    .default(false)
    .describe(
      'Disables certificate verification. The probe then cannot tell whether the right server responds.',
    ),
  serverName: hostName('a host name')
    .optional()
    .describe(
      'Server name to send as SNI and to verify in the certificate. An IPv4 address is only verified. If omitted, ' +
        "the certificate must be valid for the server's IP address.",
    ),
  caBundle: text('certificates in PEM', /^\s*-----BEGIN CERTIFICATE-----[\s\S]+$/, 262_144)
    .optional()
    .describe(
      'Trusted CA certificates in PEM format. Without caBundle and caBundleRef, the well-known CAs are trusted.',
    ),
  caBundleRef: fields({
    name: objectName('the name of a ConfigMap').describe('Name of a ConfigMap in the same namespace.'),
    key: text('a key: letters, digits, "-", "_" and "."', /^[-._a-zA-Z0-9]+$/, 253)
      .default('ca.crt')
      .describe('Key of the ConfigMap entry that holds the certificates.'),
  })
    .optional()
    .describe(
      'Trusted CA certificates from a ConfigMap. A RoleBinding must allow the directors to read it. Without a ' +
        'cluster, they are read from the certificateFolder of the director.',
    ),
  clientCertificateRef: fields({
    name: objectName('the name of a Secret').describe(
      'Name of a Secret of type kubernetes.io/tls in the same namespace.',
    ),
  })
    .optional()
    .describe(
      'Client certificate for the probe, from a Secret. A RoleBinding must allow the directors to read it. ' +
        'Without a cluster, it is read from the certificateFolder of the director.',
    ),
  minVersion: choice(['TLSv1.2', 'TLSv1.3']).default('TLSv1.2').describe('Minimum TLS version.'),
});

/** Headers that the probe sets itself, because they determine the form of the message. */
export const reservedHeaders = [
  'host',
  'connection',
  'content-length',
  'transfer-encoding',
  'upgrade',
  'expect',
] as const;

const requestFields = {
  method: choice(['GET', 'HEAD', 'OPTIONS']).default('GET').describe('HTTP method of the request.'),
  path: text('a path that begins with "/", without spaces', /^\/[\x21-\x7e]*$/, 2048)
    .default('/')
    .describe('Path and query of the request.'),
  host: text('a host, with a port where one belongs', /^[-A-Za-z0-9._:[\]]+$/, 262)
    .optional()
    .describe('Value of the Host header. Default: the address and port of the real server.'),
  headers: list(
    fields({
      name: text('a header name', /^[-!#$%&'*+.^_`|~0-9A-Za-z]+$/, 128).describe('Name of the header.'),
      value: text('a header value in printable ASCII', /^[\x20-\x7e]*$/, 2048).describe(
        'Value of the header.',
      ),
    }),
    0,
    32,
  )
    .default([])
    .describe('Additional request headers.'),
  statuses: list(
    text('a status or a range, such as 204 or 200-399', /^[1-5]\d\d(-[1-5]\d\d)?$/, 7).meta({
      examples: ['200', '200-399'],
    }),
    1,
    16,
  )
    .default(['200-399'])
    .describe(
      'HTTP status codes that count as success, in quotes: ["200"]. The probe does not follow redirects.',
    ),
  body: fields({
    contains: text('text that the body contains', /^[\s\S]+$/, 1024)
      .optional()
      .describe('Text that the body must contain.'),
    matches: text('a regular expression', /^[\s\S]+$/, 1024)
      .optional()
      .describe('Regular expression in RE2 syntax. It can match anywhere in the body.'),
    md5: text('an MD5 digest: 32 hexadecimal digits', /^[0-9A-Fa-f]{32}$/, 32)
      .optional()
      .describe('MD5 digest of the whole body, as md5sum prints it. The body may have up to 16 MiB.'),
  })
    .optional()
    .describe(
      'Expected content of the response body, which the probe does not decompress. contains and matches search ' +
        'its first 64 KiB.',
    ),
};

const httpFields = {
  ...requestFields,
  additionalRequests: list(
    fields({
      path: requestFields.path,
      host: requestFields.host.describe('Value of the Host header. Default: that of the check.'),
      statuses: requestFields.statuses,
      body: requestFields.body,
    }),
    1,
    7,
  )
    .optional()
    .describe(
      'Further requests, with the same method and headers. Each probe sends all at once, on separate connections, ' +
        'and passes only if all pass.',
    ),
};

/** People write these inside the type of a check, because a Kubernetes probe has its port there. */
const misplacedFieldHints = Object.fromEntries(
  ['port', 'intervalSeconds', 'timeoutSeconds', 'successThreshold', 'failureThreshold'].flatMap((field) =>
    [field, field.replace('Seconds', '')].map((name) => [
      name,
      `belongs one level up; write it as healthCheck.${field}, beside the type of the check`,
    ]),
  ),
);

const checkFields = <Shape extends z.ZodRawShape>(shape: Shape) => fields(shape, misplacedFieldHints);

/**
 * What each type of check sends and expects. CONTRIBUTING.md says how to add one. `bytesFields`, `tlsFields` and
 * `httpTypes` below say which of these fields the rules of health-check.ts apply to.
 */
export const checkTypes = {
  tcp: checkFields({
    send: bytesSchema('sending').optional().describe('Bytes to send after connecting.'),
    expect: bytesSchema('comparing')
      .optional()
      .describe(
        'Bytes that the first 64 KiB of the response must contain. If omitted, a successful connection is enough.',
      ),
  })
    .optional()
    .describe(
      'Opens a TCP connection, and optionally sends data and checks the response. For POP3 and IMAP, use ' +
        '`expect` without `send`.',
    ),
  http: checkFields(httpFields).optional().describe('Sends an HTTP/1.1 request.'),
  https: checkFields({ ...httpFields, tls: tlsSchema.prefault({}).describe('TLS settings of the probe.') })
    .optional()
    .describe('Sends an HTTP/1.1 request over TLS and verifies the certificate.'),
  grpc: checkFields({
    service: text('the name of a gRPC service', /^[A-Za-z0-9_./-]*$/, 253)
      .default('')
      .describe('gRPC service to check. If empty, the whole server is checked.'),
    tls: tlsSchema.optional().describe('Enables TLS. If omitted, the probe uses plaintext.'),
  })
    .optional()
    .describe('Calls the gRPC health service (grpc.health.v1).'),
  udp: checkFields({
    payload: bytesSchema('sending')
      .optional()
      .describe('Bytes to send. If omitted, the probe sends an empty datagram, which most receivers ignore.'),
    expect: bytesSchema('comparing')
      .optional()
      .describe(
        'Bytes that the response must contain. Omit it for servers that do not respond, such as log and flow ' +
          'collectors. The probe then fails only if the port is closed or the host is unreachable, and ' +
          'timeoutSeconds must be at least 4.',
      ),
  })
    .optional()
    .describe('Sends a UDP datagram, and optionally checks the response.'),
  dns: checkFields({
    name: text('a domain name', /^\S+$/, 254).describe('Name to query.'),
    type: choice(['A', 'AAAA', 'NS', 'CNAME', 'SOA', 'PTR', 'MX', 'TXT', 'SRV'])
      .default('A')
      .describe('Record type to query.'),
    expect: list(text('a record', /^[\s\S]+$/, 512), 0, 32)
      .default([])
      .describe(
        'Records that the response must contain, in zone file syntax. If empty, any response without an error ' +
          'passes.',
      ),
    transport: choice(['UDP', 'TCP']).default('UDP').describe('Transport protocol of the query.'),
  })
    .optional()
    .describe('Sends a DNS query.'),
  smtp: checkFields({
    heloName: hostName('a host name')
      .default('lvs-operator.invalid')
      .describe('Hostname that the probe sends in EHLO.'),
    startTls: tlsSchema.optional().describe('Enables STARTTLS. If omitted, the probe uses plaintext.'),
  })
    .optional()
    .describe('Sends EHLO to an SMTP server.'),
  icmp: checkFields({}).optional().describe('Pings the host. This does not check whether the service works.'),
  script: checkFields({
    name: label('the name of a script').describe('Name of a script in the DirectorConfiguration.'),
    dynamicWeight: flag()
      .default(false)
      .describe(
        'If true, an exit status from 2 to 255 passes too, and sets the weight of the server to 2 less.',
      ),
  })
    .optional()
    .describe('Runs a program on the director, and passes with exit status 0. It is rejected in a cluster.'),
  none: fields({}).optional().describe('Disables health checks. The server always counts as up.'),
} as const;

/** The fields of an object schema, which may be optional or have a default. Other schemas have none. */
function fieldsOf(schema: z.ZodType): Readonly<Record<string, z.ZodType>> {
  const { shape, innerType } = schema.def as { shape?: Record<string, z.ZodType>; innerType?: z.ZodType };
  return innerType === undefined ? (shape ?? {}) : fieldsOf(innerType);
}

/**
 * Returns the paths of the check settings whose schema has a field of this name, such as `['tcp', 'send']` for `hex`. A
 * new check type therefore needs no entry in a list.
 */
function settingsWith(field: string): readonly (readonly [HealthCheckType, string])[] {
  return healthCheckTypes.flatMap((type) =>
    Object.entries(fieldsOf(checkTypes[type])).flatMap(([name, schema]) =>
      field in fieldsOf(schema) ? [[type, name] as const] : [],
    ),
  );
}

export type HealthCheckType = keyof typeof checkTypes;
export const healthCheckTypes = Object.keys(checkTypes) as HealthCheckType[];
/** The paths of the settings that hold bytes to send or to expect. */
export const bytesFields = settingsWith('hex');
/** The paths of the settings that configure TLS. */
export const tlsFields = settingsWith('insecureSkipVerify');

/** The check types that use `httpFields`. */
export const httpTypes = ['http', 'https'] as const;
