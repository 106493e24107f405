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
import { checkProblem } from '#plan';
import type { Written } from '../importer.ts';
import { changed, type Note } from '../notes.ts';
import { withoutUndefined } from '../valid-objects.ts';
import type { TableCheck } from './table.ts';

type Check = Written<HealthCheckSpec>;

/** A query parameter that probably holds a password. */
const secretParameter =
  /[?&;](?:[\w.-]*(?:pass|pw|secret|token|key|auth|cred|session|signature|jwt)[\w.-]*|sig)=/i;
/** The user and password of a URL, with or without its scheme. */
const userInfo = /(?:\/\/[^/]*|^[^?:]*:[^?]*)@/;

/**
 * Returns the nearest check that our API accepts, without the fields that have their default.
 * @param serverPort the port that is probed by default, if there is only one
 */
export function fitCheck(
  { at, spec }: TableCheck,
  serverPort: number | undefined,
  notes: Note[],
  known: FittedChecks,
): Check {
  const written = { ...spec, port: spec.port === serverPort ? undefined : spec.port };
  const key = JSON.stringify(written);
  const found: Adjustment[] = [];
  const fitted = known.get(key) ?? {
    check: simplify({ ...written, ...fitNumbers(spec, found) }, found),
    found,
  };
  known.set(key, fitted);
  for (const [makeNote, message] of fitted.found) notes.push(makeNote(at, message));
  return fitted.check;
}

type Adjustment = readonly [makeNote: typeof changed, message: string];

/** The results of one import. Most servers have the same check, and parsing it for each would take most of the time. */
export type FittedChecks = Map<string, { readonly check: Check; readonly found: readonly Adjustment[] }>;

function simplify(check: Check, found: Adjustment[]): Check {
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
    found.push([changed, `The ${type} check sends only its first request, because ${problem}.`]);
    return simplify({ ...check, [type]: { ...http, additionalRequests: undefined } }, found);
  }
  if (http?.body !== undefined && errors.some(({ path }) => path.includes('body'))) {
    found.push([changed, `The ${type} check does not test the content, because ${problem}.`]);
    return simplify({ ...check, [type]: { ...http, body: undefined } }, found);
  }
  const isDatagram = type === 'udp' || type === 'dns';
  found.push([
    changed,
    `The ${type} check ${isDatagram ? 'becomes a ping' : 'only connects'}, because ${problem}.`,
  ]);
  const simple = isDatagram ? 'icmp' : 'tcp';
  return omitDefaults(
    { ...check, [type]: undefined, [simple]: {}, ...(isDatagram && { port: undefined }) },
    simple,
  );
}

/** This comes before the parser, because its messages quote the values. */
function findPassword({ http, https, smtp, dns }: Check): string | undefined {
  const first = http ?? https ?? {};
  const requests = [first, ...(first.additionalRequests ?? [])];
  const names = [...requests.map(({ host }) => host), https?.tls?.serverName, smtp?.heloName, dns?.name];
  const why = 'seems to hold a password, which is not copied';
  if (requests.some(({ path = '' }) => secretParameter.test(path) || userInfo.test(path)))
    return `its path ${why}`;
  return names.some((name) => userInfo.test(name ?? '')) ? `its host name ${why}` : undefined;
}

function fitNumbers(spec: Check, found: Adjustment[]): Check {
  const fit = (field: keyof Check, value: number, least: number, most: number): number => {
    const fitted = Math.min(Math.max(Math.round(value), least), most);
    if (fitted !== value)
      found.push([
        changed,
        `${field} is ${fitted} instead of ${value}: it takes whole numbers from ${least} to ${most}.`,
      ]);
    return fitted;
  };
  // A silent UDP server is found only by the ICMP error that follows three ARP requests.
  const least = spec.udp !== undefined && spec.udp.expect === undefined ? 4 : 1;
  return {
    intervalSeconds: fit('intervalSeconds', spec.intervalSeconds ?? 2, 1, 3600),
    timeoutSeconds: fit('timeoutSeconds', spec.timeoutSeconds ?? least, least, 60),
    retryDelaySeconds:
      spec.retryDelaySeconds === undefined
        ? undefined
        : fit('retryDelaySeconds', spec.retryDelaySeconds, 1, 3600),
    successThreshold: spec.successThreshold && fit('successThreshold', spec.successThreshold, 1, 100),
    failureThreshold: spec.failureThreshold && fit('failureThreshold', spec.failureThreshold, 1, 100),
  };
}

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
  const error = spec && checkProblem(spec);
  return error ? [{ ...error, message: `${formatFieldPath(error.path)} ${error.message}` }] : errors;
}

const defaultsByType = new Map<string, unknown>();

function omitDefaults(check: Check, type: string): Check {
  const required = { dns: { name: 'any.invalid' }, udp: { expect: { text: 'any.invalid' } } }[type] ?? {};
  const defaults = defaultsByType.get(type) ?? parseCheck({ [type]: required }).spec;
  defaultsByType.set(type, defaults);
  return Object.assign({ [type]: {} }, subtract(check, defaults));
}

function subtract(value: object, defaults: unknown): object {
  if (!isRecord(defaults)) return value;
  return Object.fromEntries(
    Object.entries(value).flatMap(([key, field]: [string, unknown]) => {
      if (field === undefined || isEqualJson(field, defaults[key])) return [];
      return [[key, isRecord(field) ? subtract(field, defaults[key]) : field]];
    }),
  );
}
