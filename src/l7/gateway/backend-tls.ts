import { objectKey, type Problem, type Reason } from '#base';
import { configMapType, serviceType, type BackendTlsPolicyRecord, type ServicePort } from '#cluster';
import { findPolicyForTarget } from './tls-targets.ts';

/** The TLS settings with which an L7 switch connects to the pods of a Service. */
export interface BackendTls {
  /** The hostname that is sent as SNI and must be in the certificate. */
  readonly hostname: string;
  /**
   * The ConfigMaps with the trusted CA certificates, as `namespace/name`, or `System` for Mozilla's list of public CAs.
   */
  readonly caCertificates: 'System' | readonly string[];
}

/**
 * The result of validating a BackendTLSPolicy: its conditions Accepted and ResolvedRefs, and the settings to use. If
 * `tls` is undefined, the policy is unusable, and no request may reach the pods of its Services.
 */
export interface ValidatedTlsPolicy {
  readonly accepted: TlsCondition;
  readonly resolved: TlsCondition;
  readonly tls: BackendTls | undefined;
}

export interface TlsCondition extends Problem {
  readonly status: 'True' | 'False' | 'Unknown';
}

/**
 * Returns why a ConfigMap has no usable CA certificates, an empty string if it has, or undefined if not known yet.
 * @param key `namespace/name`
 */
export type FindCaProblem = (key: string) => string | undefined;

/** The policy for a port of a Service. @param policies at least those that name the Service */
export function findTlsPolicy(
  policies: readonly BackendTlsPolicyRecord[],
  {
    namespace,
    name,
    port,
  }: { readonly namespace: string; readonly name: string; readonly port: ServicePort },
): BackendTlsPolicyRecord | undefined {
  const { group, kind } = serviceType;
  return findPolicyForTarget(policies, { group, kind, namespace, name, portName: port.name });
}

/** Validates a policy in isolation. The controller reports the result in its status, and L7 switches apply it. */
export function validateTlsPolicy(
  policy: BackendTlsPolicyRecord,
  problemOf: FindCaProblem,
): ValidatedTlsPolicy {
  const { namespace, hostname, caCertificateRefs, wellKnownCaCertificates } = policy;
  const resolved = resolveCaCertificates(policy, problemOf);
  const reject = (reason: Reason, message: string): ValidatedTlsPolicy => ({
    accepted: { status: 'False', reason, message: `${message} Its servers get no requests.` },
    resolved,
    tls: undefined,
  });
  const unsupported = findUnsupported(policy);
  if (unsupported !== undefined) return reject('Invalid', unsupported);
  const usable = caCertificateRefs.filter(
    ({ group, kind, name }) =>
      group === configMapType.group &&
      kind === configMapType.kind &&
      problemOf(objectKey({ namespace, name })) === '',
  );
  if (wellKnownCaCertificates === undefined && usable.length === 0)
    return resolved.status === 'Unknown'
      ? { accepted: resolved, resolved, tls: undefined }
      : reject('NoValidCACertificate', 'No CA certificate can be used.');
  const caCertificates =
    wellKnownCaCertificates === undefined
      ? usable.map(({ name }) => objectKey({ namespace, name }))
      : 'System';
  return {
    accepted: {
      status: 'True',
      reason: 'Accepted',
      message: 'The L7 switch connects to its servers with TLS.',
    },
    resolved,
    tls: { hostname, caCertificates },
  };
}

/** The hostname goes into HAProxy's configuration, so the L7 switch does not rely on the API server's validation. */
const hostnamePattern = /^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/;

function findUnsupported({
  hostname,
  wellKnownCaCertificates,
  subjectAltNames,
  options,
}: BackendTlsPolicyRecord): string | undefined {
  if (!hostnamePattern.test(hostname)) return 'validation.hostname is not a host name.';
  // HAProxy verifies only the name that it sent as SNI.
  if (subjectAltNames.some(({ type, value }) => type !== 'Hostname' || value !== hostname))
    return 'subjectAltNames has a name other than validation.hostname, the only one that the L7 switch verifies.';
  if (wellKnownCaCertificates !== undefined && wellKnownCaCertificates !== 'System')
    return `wellKnownCACertificates is ${wellKnownCaCertificates}, but the L7 switch supports only System.`;
  return options.length === 0
    ? undefined
    : `options has ${options.join(', ')}, which the L7 switch does not support.`;
}

function resolveCaCertificates(
  { namespace, caCertificateRefs }: BackendTlsPolicyRecord,
  problemOf: FindCaProblem,
): TlsCondition {
  const nonConfigMap = caCertificateRefs.find(
    ({ group, kind }) => group !== configMapType.group || kind !== configMapType.kind,
  );
  if (nonConfigMap !== undefined) {
    const message = `${nonConfigMap.kind} ${nonConfigMap.name} cannot hold CA certificates; only a ConfigMap can.`;
    return { status: 'False', reason: 'InvalidKind', message };
  }
  const problems = caCertificateRefs.map(({ name }) => problemOf(objectKey({ namespace, name })));
  const knownProblems = problems.filter((problem) => problem !== undefined && problem !== '');
  if (knownProblems.length > 0)
    return { status: 'False', reason: 'InvalidCACertificateRef', message: knownProblems.join(' ') };
  return problems.includes(undefined)
    ? { status: 'Unknown', reason: 'Pending', message: 'No L7 switch has read its CA certificates yet.' }
    : { status: 'True', reason: 'ResolvedRefs', message: 'Its CA certificates are found.' };
}
