import {
  healthCheckRequests,
  healthCheckTls,
  healthCheckTypes,
  type FieldPath,
  type HealthCheckSpec,
} from '#api';
import type { ProbeSpec } from './probe-spec.ts';
import { recordProblem } from './probes/dns/dns-record.ts';
import { patternProblem } from './probes/http/linear-pattern.ts';

export type ProbeSpecResult =
  /** `spec` is undefined for the check type `none`. */
  | { readonly ok: true; readonly spec: ProbeSpec | undefined }
  | {
      readonly ok: false;
      /** The offending field, relative to the check. */
      readonly path: FieldPath;
      readonly message: string;
      /** Set if the probe can run despite the error, although no response can pass it. */
      readonly spec?: ProbeSpec;
    };

/** The probe spec of a check, or what is wrong with it. */
export function probeSpecOf(check: HealthCheckSpec): ProbeSpecResult {
  const type = healthCheckTypes.find((name) => check[name] !== undefined);
  if (type === undefined || type === 'none') return { ok: true, spec: undefined };
  const spec = { type, settings: check[type], tls: healthCheckTls(check)[0]?.[1] } as ProbeSpec;
  const problem = problemsOf(check).find(({ message }) => message !== undefined);
  if (problem?.message === undefined) return { ok: true, spec };
  // A DNS probe can still run if an expected record is invalid.
  return { ok: false, path: problem.path, message: problem.message, ...(type === 'dns' && { spec }) };
}

/** Validates the fields that the schema cannot validate. */
function problemsOf(
  check: HealthCheckSpec,
): readonly { readonly path: FieldPath; readonly message: string | undefined }[] {
  const { dns } = check;
  return [
    ...healthCheckRequests(check).map(([at, { body }]) => ({
      path: [...at, 'body', 'matches'],
      message: patternProblem(body?.matches),
    })),
    ...(dns?.expect ?? []).map((record, index) => ({
      path: ['dns', 'expect', index],
      message: recordProblem(dns?.type ?? 'A', record),
    })),
  ];
}
