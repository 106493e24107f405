/** Client certificates in both directions: those that a Gateway demands, and the one that it presents to backends. */
import { isEqualJson, objectKey, type Problem } from '#base';
import {
  configMapType,
  gatewayType,
  mayRefer,
  secretType,
  type ClientValidation,
  type GatewayListener,
  type GatewayRecord,
  type ReferredObject,
} from '#cluster';
import type { SecretAccessLookups } from './certificates.ts';

type Grants = Pick<SecretAccessLookups, 'grantsOf'>;
type ReferringGateway = Pick<GatewayRecord, 'namespace' | 'tls'>;
type VerifyingListener = Pick<GatewayListener, 'protocol' | 'port'> & Partial<Pick<GatewayListener, 'tls'>>;

/** The `namespace/name` of an object that a Gateway may use, or why it may not. */
type ResolvedRef = string | Problem;

/** Returns how a listener verifies client certificates, or undefined if it asks for none. */
export function clientValidationOf(
  { tls }: Pick<GatewayRecord, 'tls'>,
  { protocol, port, tls: listenerTls }: VerifyingListener,
): ClientValidation | undefined {
  if (listenerTls?.validation !== undefined && listenerTls.mode !== 'Passthrough')
    return listenerTls.validation;
  return protocol === 'HTTPS'
    ? (tls.ports.find((portTls) => portTls.port === port) ?? tls).validation
    : undefined;
}

/** Resolves the ConfigMaps with which a listener verifies its clients. */
export function findClientCaRefs(
  gateway: ReferringGateway & Pick<GatewayRecord, 'listeners'>,
  listener: VerifyingListener,
  grants: Grants,
): readonly ResolvedRef[] {
  const validation = clientValidationOf(gateway, listener);
  if (validation === undefined) return [];
  const { protocol, port, tls } = listener;
  const differs = (other: GatewayListener) =>
    other.port === port &&
    other.protocol === protocol &&
    !isEqualJson(clientValidationOf(gateway, other), validation);
  // HAProxy verifies the clients of all hosts of a port in the same way, so the listeners of a port must agree.
  if (
    tls?.validation !== undefined &&
    (validation.caCertificateRefs.length === 0 || gateway.listeners.some(differs))
  ) {
    const message = `All ${protocol} listeners of port ${port} need the same frontendValidation, with caCertificateRefs.`;
    return [{ reason: 'InvalidCACertificateRef', message }];
  }
  return validation.caCertificateRefs.map((ref) =>
    ref.group === configMapType.group && ref.kind === configMapType.kind
      ? checkReferenceGrant(gateway, ref, grants)
      : {
          reason: 'InvalidCACertificateKind',
          message: `${ref.kind} ${objectKey(ref)} cannot hold CA certificates; only a ConfigMap can.`,
        },
  );
}

/** Resolves the Secret that a Gateway presents to backends, or returns undefined if it names none. */
export function findBackendClientCertificate(
  gateway: ReferringGateway,
  grants: Grants,
): ResolvedRef | undefined {
  const { ownCertificateRef: ref } = gateway.tls;
  if (ref === undefined) return undefined;
  if (ref.group === secretType.group && ref.kind === secretType.kind)
    return checkReferenceGrant(gateway, ref, grants);
  const message = `${ref.kind} ${objectKey(ref)} cannot be a client certificate; only a Secret of the core group can.`;
  return { reason: 'InvalidClientCertificateRef', message };
}

function checkReferenceGrant(
  { namespace }: ReferringGateway,
  ref: ReferredObject,
  { grantsOf }: Grants,
): ResolvedRef {
  const { group, kind } = gatewayType;
  if (mayRefer({ group, kind, namespace }, ref, grantsOf(ref.namespace))) return objectKey(ref);
  const message = `No ReferenceGrant of namespace ${ref.namespace} lets a Gateway of namespace ${namespace} use ${ref.kind} ${ref.name}.`;
  return { reason: 'RefNotPermitted', message };
}
