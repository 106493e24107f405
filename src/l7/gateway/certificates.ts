import { isSameList, objectKey } from '#base';
import {
  defaultQuotas,
  gatewayType,
  listenerSetType,
  mayRefer,
  secretType,
  type GatewayListener,
  type GatewayRecord,
  type Quotas,
  type ReferenceGrantRecord,
} from '#cluster';
import { compareAge } from './compare-age.ts';

/** A Secret that a listener refers to, or the reason why it cannot use it. */
export type CertificateRef =
  | { readonly kind: 'named'; /** `namespace/name` */ readonly secret: string }
  | { readonly kind: 'invalid'; readonly reason: CertificateReason; readonly message: string };

export type CertificateReason = 'InvalidCertificateRef' | 'RefNotPermitted';

/** Whether the listener terminates TLS. */
export function endsTls({ protocol, tls }: Pick<GatewayListener, 'protocol' | 'tls'>): boolean {
  return protocol === 'HTTPS' || (protocol === 'TLS' && tls?.mode !== 'Passthrough');
}

type Certified = Pick<GatewayRecord, 'namespace' | 'name' | 'createdAt' | 'listeners' | 'quotas'>;

export interface CertificateRights {
  readonly grantsOf: (namespace: string) => Iterable<ReferenceGrantRecord>;
  /** Returns all Gateways of a namespace that L7 switches serve. */
  readonly gatewaysOf: (namespace: string) => readonly Certified[];
  /** They count like Gateways. @default none */
  readonly listenerSetsOf?: ((namespace: string) => readonly Certified[]) | undefined;
  /** Whether the limits that protect tenants from each other are off. */
  readonly isUnlimited?: boolean;
}

/**
 * Resolves the certificates of a listener that terminates TLS. Permission to use a Secret in another namespace is
 * checked first, so that errors reveal nothing about it.
 */
export function findCertificateRefs(
  gateway: Certified,
  { tls, origin }: Pick<GatewayListener, 'tls' | 'origin'>,
  { grantsOf, gatewaysOf, listenerSetsOf, isUnlimited = false }: CertificateRights,
): readonly CertificateRef[] {
  const invalid = (reason: CertificateReason, message: string): CertificateRef => ({
    kind: 'invalid',
    reason,
    message,
  });
  const refs = tls?.certificateRefs ?? [];
  if (refs.length === 0 && tls?.isForIngresses !== true)
    return [invalid('InvalidCertificateRef', 'tls.certificateRefs names no Secret.')];
  // A ListenerSet has neither the grants nor the quota of its Gateway.
  const [holder, { group, kind }] = origin ? [origin.set, listenerSetType] : [gateway, gatewayType];
  const { namespace } = holder;
  const { quotas = defaultQuotas } = gateway;
  const own = firstCertificates(holder, quotas);
  const ofNamespace = certificatesOf(
    [...gatewaysOf(namespace), ...(listenerSetsOf?.(namespace) ?? [])],
    quotas,
  );
  return refs.map((ref) => {
    const secret = objectKey(ref);
    if (ref.group !== secretType.group || ref.kind !== secretType.kind)
      return invalid(
        'InvalidCertificateRef',
        `${ref.kind} ${secret} cannot be a certificate; only a Secret can.`,
      );
    if (!isUnlimited && (!own.has(secret) || !ofNamespace.has(secret))) {
      const [most, owner] = own.has(secret)
        ? [quotas.namespace.certificates, `namespace ${namespace}`]
        : [quotas.gateway.certificates, `the ${kind}`];
      const message = `Secret ${secret} comes after the first ${most} certificates of ${owner}, and no more are served.`;
      return invalid('InvalidCertificateRef', message);
    }
    if (mayRefer({ group, kind, namespace }, ref, grantsOf(ref.namespace))) return { kind: 'named', secret };
    return invalid(
      'RefNotPermitted',
      `No ReferenceGrant of namespace ${ref.namespace} lets a ${kind} of namespace ${namespace} use Secret ${ref.name}.`,
    );
  });
}

/** Caches the result for a list of Gateways, because every listener needs it. */
const known = new WeakMap<
  Certified,
  { readonly gateways: readonly Certified[]; readonly secrets: ReadonlySet<string> }
>();

/** Older Gateways come first. */
function certificatesOf(gateways: readonly Certified[], quotas: Quotas): ReadonlySet<string> {
  const [first] = gateways;
  if (first === undefined) return new Set();
  const last = known.get(first);
  if (last !== undefined && isSameList(last.gateways, gateways)) return last.secrets;
  const ordered = gateways.toSorted(compareAge);
  const all = new Set(ordered.flatMap((gateway) => [...firstCertificates(gateway, quotas)]));
  const secrets = new Set([...all].slice(0, quotas.namespace.certificates));
  known.set(first, { gateways, secrets });
  return secrets;
}

function firstCertificates({ listeners }: Pick<Certified, 'listeners'>, quotas: Quotas): ReadonlySet<string> {
  const own = listeners.filter(({ origin }) => origin === undefined);
  const all = new Set(own.flatMap(({ tls }) => (tls?.certificateRefs ?? []).map(objectKey)));
  return new Set([...all].slice(0, quotas.gateway.certificates));
}
