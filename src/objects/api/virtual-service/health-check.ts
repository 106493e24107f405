import type * as z from 'zod';
import type { CelRule } from '../schema/cel.ts';
import { choice, fields, flag, integer } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { FieldPath, FieldError } from '../schema/problem.ts';
import {
  bytesFields,
  checkTypes,
  healthCheckTypes,
  httpTypes,
  ownHeaders,
  tlsFields,
  type HealthCheckType,
} from './health-check-types.ts';

export const healthCheckSchema = fields({
  ...checkTypes,
  intervalSeconds: integer(1, 3600).default(2).describe('Interval between probes.'),
  timeoutSeconds: integer(1, 60)
    .default(1)
    .describe(
      'Timeout for the whole probe. It may exceed the interval: the next probe then waits for this one.',
    ),
  retryDelaySeconds: integer(1, 3600)
    .optional()
    .describe(
      'Delay between a failed probe and the next one, while the server still counts as up. Default: the probes ' +
        'keep their interval.',
    ),
  successThreshold: integer(1, 100)
    .default(2)
    .describe('Consecutive successes after which a failed server is marked up. A new server needs only one.'),
  failureThreshold: integer(1, 100)
    .default(3)
    .describe('Consecutive failures after which a server is marked down.'),
  flapDamping: flag()
    .optional()
    .describe(
      'Whether a server that fails twice in ten minutes stays down for a minute, as long as the service can do ' +
        'without it. Default: true.',
    ),
  port: integer(1, 65535).optional().describe('Port to probe. Default: the port that serves clients.'),
  through: choice(['realServer', 'virtualService'])
    .default('realServer')
    .describe(
      'Route of the probe. With realServer, it goes directly to the real server. With virtualService, it goes to ' +
        'the VIP, and IPVS forwards it to this real server by DR or TUN, which also detects a missing VIP or a ' +
        'broken tunnel.',
    ),
  initialState: choice(['Down', 'Up'])
    .default('Down')
    .describe(
      'Initial state of a new server. With Down, it gets connections only after its first successful probe.',
    ),
});

export type HealthCheckSpec = Immutable<z.output<typeof healthCheckSchema>>;
export type HealthCheckTls = NonNullable<NonNullable<HealthCheckSpec['https']>['tls']>;
export type HealthCheckBytes = NonNullable<NonNullable<HealthCheckSpec['udp']>['payload']>;

export function healthCheckTypeOf(check: HealthCheckSpec | undefined): HealthCheckType {
  return healthCheckTypes.find((type) => check?.[type] !== undefined) ?? 'none';
}

const oneType = `needs exactly one of ${healthCheckTypes.join(', ')}`;
const throughMark = 'is not possible with icmp, script and none, because they connect to no port';
const throughSilence = 'needs udp.expect: a packet that the server drops is silence, too';
/** The kernel sends three requests for the MAC address of a host, one per second (neigh/default/mcast_solicit). */
const silenceSeconds = 4;
const silenceMessage =
  `is below ${silenceSeconds}, ` +
  'and a udp check without expect needs 3 seconds to detect that a host is down';
const oneEncoding = 'needs exactly one of text and hex';
const oneBody = 'needs exactly one of contains, matches and md5';
const ownHeader = 'is set by the probe itself';
const oneBundle = 'has no effect beside caBundle; remove one of them';
const statusOrder = 'has a range that ends before it begins';

export const healthCheckPromise =
  'A health check has exactly one type, and one form for each expected value.';

/**
 * Checks the rules that the schema cannot express.
 * @param path the path of the health check
 */
export function healthCheckViolations(check: HealthCheckSpec, path: FieldPath): readonly FieldError[] {
  const used = healthCheckTypes.filter((type) => check[type] !== undefined);
  const violations: FieldError[] = [];
  const say = (at: FieldPath, message: string) => violations.push({ path: [...path, ...at], message });
  if (used.length !== 1) say([], used.length === 0 ? oneType : `${oneType}, and has ${used.join(' and ')}`);
  if (check.through === 'virtualService' && (check.icmp ?? check.script ?? check.none) !== undefined)
    say(['through'], throughMark);
  if (check.udp !== undefined && check.udp.expect === undefined) {
    if (check.timeoutSeconds < silenceSeconds) say(['timeoutSeconds'], silenceMessage);
    if (check.through === 'virtualService') say(['through'], throughSilence);
  }
  for (const [at, bytes] of valuesAt<HealthCheckBytes>(check, bytesFields)) {
    if ((bytes.text === undefined) === (bytes.hex === undefined)) say(at, oneEncoding);
  }
  for (const type of httpTypes)
    check[type]?.headers.forEach(({ name }, index) => {
      if (ownHeaders.some((own) => own === name.toLowerCase()))
        say([type, 'headers', index, 'name'], ownHeader);
    });
  for (const [at, { body, statuses }] of healthCheckRequests(check)) {
    if (body !== undefined && Object.values(body).filter(Boolean).length !== 1) say([...at, 'body'], oneBody);
    statuses.forEach((range, index) => {
      const [first = '', last = first] = range.split('-');
      if (last < first) say([...at, 'statuses', index], statusOrder);
    });
  }
  for (const [at, tls] of healthCheckTls(check)) {
    if (tls.caBundle !== undefined && tls.caBundleRef !== undefined) say([...at, 'caBundleRef'], oneBundle);
  }
  if (check.dns !== undefined && !isDnsName(check.dns.name))
    say(
      ['dns', 'name'],
      'is not a domain name: a label is empty or above 63 bytes, or the whole is too long',
    );
  return violations;
}

type HttpRequest = Pick<NonNullable<HealthCheckSpec['http']>, 'statuses' | 'body'>;

/** Returns the HTTP requests of a check, with their paths relative to the check. */
export function healthCheckRequests(check: HealthCheckSpec): readonly (readonly [FieldPath, HttpRequest])[] {
  return httpTypes.flatMap((type) => {
    const first = check[type];
    if (first === undefined) return [];
    const others = (first.additionalRequests ?? []).map(
      (request, index) => [[type, 'additionalRequests', index], request] as const,
    );
    return [[[type], first] as const, ...others];
  });
}

/** Returns the TLS settings of a check, of which there is at most one, with their path relative to the check. */
export function healthCheckTls(check: HealthCheckSpec): readonly (readonly [FieldPath, HealthCheckTls])[] {
  return valuesAt<HealthCheckTls>(check, tlsFields);
}

/** Returns the path and value of each of the given fields that is set in the check. */
function valuesAt<Value>(
  check: HealthCheckSpec,
  paths: readonly (readonly [HealthCheckType, string])[],
): readonly (readonly [FieldPath, Value])[] {
  return paths.flatMap(([type, field]) => {
    const value = Reflect.get(check[type] ?? {}, field) as Value | undefined;
    return value === undefined ? [] : [[[type, field], value] as const];
  });
}

/**
 * The CEL equivalent of `healthCheckViolations`, except for the length of DNS labels, which only directors check.
 * @param path the path of the health check
 */
export function healthCheckCel(path: readonly string[]): readonly CelRule[] {
  const has = (type: string) => `(has(self.${type}) ? 1 : 0)`;
  return [
    { at: path, rule: `${healthCheckTypes.map(has).join(' + ')} == 1`, message: oneType },
    {
      at: path,
      rule: "self.through == 'realServer' || (!has(self.icmp) && !has(self.script) && !has(self.none))",
      message: throughMark,
      fieldPath: '.through',
      reason: 'FieldValueForbidden',
    },
    {
      at: path,
      rule: `!has(self.udp) || has(self.udp.expect) || self.timeoutSeconds >= ${silenceSeconds}`,
      message: silenceMessage,
      fieldPath: '.timeoutSeconds',
    },
    {
      at: path,
      rule: "!has(self.udp) || has(self.udp.expect) || self.through == 'realServer'",
      message: throughSilence,
      fieldPath: '.through',
      reason: 'FieldValueForbidden',
    },
    ...bytesFields.map((at) => ({
      at: [...path, ...at],
      rule: 'has(self.text) != has(self.hex)',
      message: oneEncoding,
    })),
    ...httpTypes.map((type) => ({
      at: [...path, type, 'headers', '[]'],
      rule: `!(self.name.lowerAscii() in [${ownHeaders.map((name) => `'${name}'`).join(', ')}])`,
      message: ownHeader,
      fieldPath: '.name',
      reason: 'FieldValueForbidden' as const,
    })),
    ...httpTypes
      .flatMap((type) => [[type], [type, 'additionalRequests', '[]']])
      .flatMap((request) => [
        {
          at: [...path, ...request, 'body'],
          rule: `${['contains', 'matches', 'md5'].map(has).join(' + ')} == 1`,
          message: oneBody,
        },
        {
          at: [...path, ...request, 'statuses', '[]'],
          rule: "!self.contains('-') || self.substring(0, 3) <= self.substring(4)",
          message: statusOrder,
        },
      ]),
    ...tlsFields.map((at) => ({
      at: [...path, ...at],
      rule: '!has(self.caBundle) || !has(self.caBundleRef)',
      message: oneBundle,
      fieldPath: '.caBundleRef',
      reason: 'FieldValueForbidden' as const,
    })),
  ];
}

/** Whether a name is within the DNS limits: 1 to 63 bytes per label, and 255 bytes in total with the length octets. */
function isDnsName(name: string): boolean {
  if (name === '.') return true;
  const labels = name.replace(/\.$/, '').split('.');
  const lengths = labels.map((part) => new TextEncoder().encode(part).length);
  return (
    lengths.every((length) => length > 0 && length <= 63) && lengths.reduce((a, b) => a + b + 1, 1) <= 255
  );
}
