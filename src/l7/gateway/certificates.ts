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
export function terminatesTls({ protocol, tls }: Pick<GatewayListener, 'protocol' | 'tls'>): boolean {
  return protocol === 'HTTPS' || (protocol === 'TLS' && tls?.mode !== 'Passthrough');
}

/** A Gateway or ListenerSet, whose listeners name certificates. */
type CertificateHolder = Pick<GatewayRecord, 'namespace' | 'name' | 'createdAt' | 'listeners' | 'quotas'>;

/**
 * What decides whether a listener may use a Secret: ReferenceGrants, and the quota of certificates that the Gateways of
 * a namespace share.
 */
export interface SecretAccessLookups {
  readonly grantsOf: (namespace: string) => Iterable<ReferenceGrantRecord>;
  /** Returns all Gateways of a namespace that L7 switches serve. */
  readonly gatewaysOf: (namespace: string) => readonly CertificateHolder[];
  /**
   * Returns the ListenerSets of a namespace. Their certificates count towards its quota like those of Gateways.
   * @default none
   */
  readonly listenerSetsOf?: ((namespace: string) => readonly CertificateHolder[]) | undefined;
  /** Whether the limits that protect tenants from each other are off. */
  readonly isUnlimited?: boolean;
}

/**
 * Resolves the certificates of a listener that terminates TLS. It checks the kind of each reference, the quotas, and
 * the permission to use a Secret in another namespace. It does not look at the Secrets themselves, so its errors reveal
 * nothing about them.
 */
export function findCertificateRefs(
  gateway: CertificateHolder,
  { tls, origin }: Pick<GatewayListener, 'tls' | 'origin'>,
  { grantsOf, gatewaysOf, listenerSetsOf, isUnlimited = false }: SecretAccessLookups,
): readonly CertificateRef[] {
  const invalid = (reason: CertificateReason, message: string): CertificateRef => ({
    kind: 'invalid',
    reason,
    message,
  });
  const refs = tls?.certificateRefs ?? [];
  // A listener with `hasIngressCertificates` presents the certificates of its Ingresses, so it needs none of its own.
  if (refs.length === 0 && tls?.hasIngressCertificates !== true)
    return [invalid('InvalidCertificateRef', 'tls.certificateRefs names no Secret.')];
  // A listener has an `origin` if it comes from a ListenerSet. The ListenerSet's own ReferenceGrants and quota then
  // apply, and not those of its Gateway.
  const [holder, { group, kind }] = origin ? [origin.set, listenerSetType] : [gateway, gatewayType];
  const { namespace } = holder;
  const { quotas = defaultQuotas } = gateway;
  const withinHolderQuota = listSecretsWithinQuota(holder, quotas);
  const withinNamespaceQuota = listNamespaceSecrets(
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
    if (!isUnlimited && (!withinHolderQuota.has(secret) || !withinNamespaceQuota.has(secret))) {
      const [limit, owner] = withinHolderQuota.has(secret)
        ? [quotas.namespace.certificates, `namespace ${namespace}`]
        : [quotas.gateway.certificates, `the ${kind}`];
      const message = `Secret ${secret} comes after the first ${limit} certificates of ${owner}, and no more are served.`;
      return invalid('InvalidCertificateRef', message);
    }
    if (mayRefer({ group, kind, namespace }, ref, grantsOf(ref.namespace))) return { kind: 'named', secret };
    return invalid(
      'RefNotPermitted',
      `No ReferenceGrant of namespace ${ref.namespace} lets a ${kind} of namespace ${namespace} use Secret ${ref.name}.`,
    );
  });
}

/**
 * Caches the result of `listNamespaceSecrets` under the first Gateway of the list, because every listener needs it.
 */
const namespaceSecretsCache = new WeakMap<
  CertificateHolder,
  { readonly gateways: readonly CertificateHolder[]; readonly secrets: ReadonlySet<string> }
>();

/** Returns the Secrets that fit into the certificate quota of a namespace. Those of older Gateways come first. */
function listNamespaceSecrets(gateways: readonly CertificateHolder[], quotas: Quotas): ReadonlySet<string> {
  const [first] = gateways;
  if (first === undefined) return new Set();
  const cached = namespaceSecretsCache.get(first);
  if (cached !== undefined && isSameList(cached.gateways, gateways)) return cached.secrets;
  const ordered = gateways.toSorted(compareAge);
  const all = new Set(ordered.flatMap((gateway) => [...listSecretsWithinQuota(gateway, quotas)]));
  const secrets = new Set([...all].slice(0, quotas.namespace.certificates));
  namespaceSecretsCache.set(first, { gateways, secrets });
  return secrets;
}

/** Returns the Secrets that fit into the certificate quota of one Gateway. Listeners from ListenerSets do not count. */
function listSecretsWithinQuota(
  { listeners }: Pick<CertificateHolder, 'listeners'>,
  quotas: Quotas,
): ReadonlySet<string> {
  const ownListeners = listeners.filter(({ origin }) => origin === undefined);
  const all = new Set(ownListeners.flatMap(({ tls }) => (tls?.certificateRefs ?? []).map(objectKey)));
  return new Set([...all].slice(0, quotas.gateway.certificates));
}
