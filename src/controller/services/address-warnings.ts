import { isInIpRange, tryParseIpAddress, type IpAddress, type Problem } from '#base';
import type { AddressHint, GatewayRecord, ServiceRecord } from '#cluster';
import { poolOutline, type TrackedKinds } from '../stores/tracked-kinds.ts';
import { annotationKey, splitList } from './annotations.ts';

/**
 * Reports annotations of other load balancers that ask for something else than a Service or Gateway has.
 * @param granted the addresses of its VirtualService
 */
export function ignoredHints(
  kind: 'Service' | 'Gateway',
  { hints: { addresses, pool } }: ServiceRecord | GatewayRecord,
  granted: readonly IpAddress[],
  pools: TrackedKinds['addressPools']['store'],
): readonly Problem[] {
  if (granted.length === 0) return [];
  const ignored = ({ key, value }: AddressHint, ours: string): Problem => ({
    reason: 'AnnotationIgnored',
    message:
      `The annotation ${key} asks for ${value}, but the ${kind} has ${granted.join(', ')}. Annotations of other ` +
      `load balancers only choose a first address. To move the ${kind}, use ${annotationKey(ours)}; ` +
      `otherwise correct or remove ${key}.`,
  });
  const isGranted = (text: string): boolean => granted.some((ip) => ip === tryParseIpAddress(text));
  const ranges = (pool && pools.part(poolOutline).get(pool.value)?.spec.addresses) ?? [];
  const isOfPool = granted.some((ip) => ranges.some((range) => isInIpRange(ip, range)));
  return [
    ...(addresses && splitList(addresses.value)?.every(isGranted) === false
      ? [ignored(addresses, 'addresses')]
      : []),
    ...(pool && !isOfPool ? [ignored(pool, 'address-pool')] : []),
  ];
}

/** Reports addresses that clients know and that a new status no longer has. */
export function lostAddresses(
  kind: 'Service' | 'Gateway',
  { known, next }: Readonly<Record<'known' | 'next', readonly string[]>>,
  granted: readonly IpAddress[],
): readonly Problem[] {
  const kept = new Set([...granted, ...next]);
  const lost = known.filter((address) => !kept.has(address));
  if (lost.length === 0) return [];
  const now = granted.length === 0 ? 'no address' : granted.join(', ');
  const message = `The ${kind} no longer has ${lost.join(', ')}. It now has ${now}; update what refers to it.`;
  return [{ reason: 'AddressLost', message }];
}

/** Reports settings in `spec.infrastructure.annotations`, where users of other Gateway controllers expect them. */
export function misplacedAnnotations(gateway: GatewayRecord): readonly Problem[] {
  return gateway.misplacedAnnotations.map((key) => {
    const ours = key.startsWith(annotationKey('')) ? key : annotationKey('source-ranges');
    const message = `${key} has no effect in spec.infrastructure.annotations. Write ${ours} in metadata.annotations.`;
    return { reason: 'AnnotationIgnored', message };
  });
}
