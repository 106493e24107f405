import {
  apiVersion,
  formatProblemAt,
  formatFieldPath,
  healthCheckTypes,
  parseResource,
  type FieldError,
  type HealthCheckSpec,
} from '#api';
import { isEqualJson, isRecord } from '#base';
import { findCheckProblem } from '#plan';
import type { DeepPartial } from '../importer.ts';
import { behaviourChangeNote, type Note } from '../notes.ts';
import { withoutUndefined } from '../valid-objects.ts';
import type { SourceHealthCheck } from './table.ts';

type Check = DeepPartial<HealthCheckSpec>;

/** A query parameter that probably holds a password. */
const secretParameter =
  /[?&;](?:[\w.-]*(?:pass|pw|secret|token|key|auth|cred|session|signature|jwt)[\w.-]*|sig)=/i;
/** The user and password of a URL, with or without its scheme. */
const userInfo = /(?:\/\/[^/]*|^[^?:]*:[^?]*)@/;

/**
 * Returns the nearest health check that our API accepts, without the fields that have their default. Each change adds a
 * note for the user.
 * @param serverPort the port that is probed by default, if there is only one
 * @param cache the checks that this import has already adapted
 */
export function adaptCheck(
  { at, spec }: SourceHealthCheck,
  serverPort: number | undefined,
  notes: Note[],
  cache: CheckCache,
): Check {
  const sourceCheck = { ...spec, port: spec.port === serverPort ? undefined : spec.port };
  const key = JSON.stringify(sourceCheck);
  const adjustments: Adjustment[] = [];
  const adapted = cache.get(key) ?? {
    check: simplify({ ...sourceCheck, ...clampNumbers(spec, adjustments) }, adjustments),
    adjustments,
  };
  cache.set(key, adapted);
  for (const [makeNote, message] of adapted.adjustments) notes.push(makeNote(at, message));
  return adapted.check;
}

/**
 * A change to a check. For each place in the source that has this check, `makeNote` makes a note from it, which tells
 * the user what behaves differently after the import.
 */
type Adjustment = readonly [makeNote: typeof behaviourChangeNote, message: string];

/** A cache for one import. Most servers have the same check, and parsing it for each would take most of the time. */
export type CheckCache = Map<string, { readonly check: Check; readonly adjustments: readonly Adjustment[] }>;

/** Drops the parts of a check that our API rejects, down to a plain TCP connection or a ping. */
function simplify(check: Check, adjustments: Adjustment[]): Check {
  const type = healthCheckTypes.find((name) => check[name] !== undefined) ?? 'tcp';
  const http = check.http ?? check.https;
  const password = findPassword(check);
  const errors = password === undefined ? findErrors(check) : [{ path: [], message: password }];
  if (errors.length === 0) return omitDefaults(check, type);
  const problem = errors
    .map(({ message }) => message)
    .join('; ')
    .replace(/\.$/, '');
  if (
    http?.additionalRequests !== undefined &&
    errors.some(({ path }) => path.includes('additionalRequests'))
  ) {
    adjustments.push([
      behaviourChangeNote,
      `The ${type} check sends only its first request, because ${problem}.`,
    ]);
    return simplify({ ...check, [type]: { ...http, additionalRequests: undefined } }, adjustments);
  }
  if (http?.body !== undefined && errors.some(({ path }) => path.includes('body'))) {
    adjustments.push([
      behaviourChangeNote,
      `The ${type} check does not test the content, because ${problem}.`,
    ]);
    return simplify({ ...check, [type]: { ...http, body: undefined } }, adjustments);
  }
  const isDatagram = type === 'udp' || type === 'dns';
  adjustments.push([
    behaviourChangeNote,
    `The ${type} check ${isDatagram ? 'becomes a ping' : 'only connects'}, because ${problem}.`,
  ]);
  const simple = isDatagram ? 'icmp' : 'tcp';
  return omitDefaults(
    { ...check, [type]: undefined, [simple]: {}, ...(isDatagram && { port: undefined }) },
    simple,
  );
}

/**
 * Says where a check seems to hold a password. It runs before the check is parsed, because the parser's messages quote
 * the values.
 */
function findPassword({ http, https, smtp, dns }: Check): string | undefined {
  const first = http ?? https ?? {};
  const requests = [first, ...(first.additionalRequests ?? [])];
  const names = [...requests.map(({ host }) => host), https?.tls?.serverName, smtp?.heloName, dns?.name];
  const why = 'seems to hold a password, which is not copied';
  if (requests.some(({ path = '' }) => secretParameter.test(path) || userInfo.test(path)))
    return `its path ${why}`;
  return names.some((name) => userInfo.test(name ?? '')) ? `its host name ${why}` : undefined;
}

function clampNumbers(spec: Check, adjustments: Adjustment[]): Check {
  const clamp = (field: keyof Check, value: number, min: number, max: number): number => {
    const clamped = Math.min(Math.max(Math.round(value), min), max);
    if (clamped !== value)
      adjustments.push([
        behaviourChangeNote,
        `${field} is ${clamped} instead of ${value}: it takes whole numbers from ${min} to ${max}.`,
      ]);
    return clamped;
  };
  // A UDP check without an expected reply detects a dead host only by the ICMP error that follows three ARP requests,
  // so its timeout must be longer than those take.
  const minTimeoutSeconds = spec.udp !== undefined && spec.udp.expect === undefined ? 4 : 1;
  return {
    intervalSeconds: clamp('intervalSeconds', spec.intervalSeconds ?? 2, 1, 3600),
    timeoutSeconds: clamp('timeoutSeconds', spec.timeoutSeconds ?? minTimeoutSeconds, minTimeoutSeconds, 60),
    retryDelaySeconds:
      spec.retryDelaySeconds === undefined
        ? undefined
        : clamp('retryDelaySeconds', spec.retryDelaySeconds, 1, 3600),
    successThreshold: spec.successThreshold && clamp('successThreshold', spec.successThreshold, 1, 100),
    failureThreshold: spec.failureThreshold && clamp('failureThreshold', spec.failureThreshold, 1, 100),
  };
}

/** Validates a check with the parser of our API, by wrapping it in a dummy RealServer. */
function parseCheck(check: Check): {
  readonly spec?: HealthCheckSpec | undefined;
  readonly errors: readonly FieldError[];
} {
  const spec = { virtualServiceRef: { name: 'any' }, addresses: ['192.0.2.1'], healthCheck: check };
  const parsed = parseResource(
    withoutUndefined({ apiVersion, kind: 'RealServer', metadata: { name: 'any' }, spec }),
  );
  if (parsed.ok)
    return {
      spec: parsed.resource.kind === 'RealServer' ? parsed.resource.spec.healthCheck : undefined,
      errors: [],
    };
  return {
    errors: parsed.problems.map((problem) => ({
      path: problem.path,
      message: formatProblemAt(formatFieldPath(problem.path.slice(1)), problem),
    })),
  };
}

function findErrors(check: Check): readonly FieldError[] {
  const { spec, errors } = parseCheck(check);
  const error = spec && findCheckProblem(spec);
  return error ? [{ ...error, message: `${formatFieldPath(error.path)} ${error.message}` }] : errors;
}

const defaultsByType = new Map<string, unknown>();

function omitDefaults(check: Check, type: string): Check {
  const required = { dns: { name: 'any.invalid' }, udp: { expect: { text: 'any.invalid' } } }[type] ?? {};
  const defaults = defaultsByType.get(type) ?? parseCheck({ [type]: required }).spec;
  defaultsByType.set(type, defaults);
  return Object.assign({ [type]: {} }, omitEqualFields(check, defaults));
}

function omitEqualFields(value: object, defaults: unknown): object {
  if (!isRecord(defaults)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, field]: [string, unknown]) => {
      if (field === undefined || isEqualJson(field, defaults[key])) return [];
      return [[key, isRecord(field) ? omitEqualFields(field, defaults[key]) : field]];
    }),
  );
}
