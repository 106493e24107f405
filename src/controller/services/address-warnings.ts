import type { AddressPoolResource } from '#api';
import { ipFamily, isInIpRange, tryParseIpAddress, type IpAddress, type Problem } from '#base';
import type { AddressHint, GatewayRecord, ServiceRecord } from '#cluster';
import { poolWithoutStatus, type TrackedKinds } from '../stores/tracked-kinds.ts';
import { annotationKey, splitList } from './annotations.ts';

/**
 * Warns of annotations of other load balancers ("hints") that ask for another address or pool than the one that a
 * Service or Gateway has.
 * @param granted the addresses of its VirtualService
 */
export function warnOfIgnoredHints(
  kind: 'Service' | 'Gateway',
  owner: ServiceRecord | GatewayRecord,
  granted: readonly IpAddress[],
  pools: TrackedKinds['addressPools']['store'],
): readonly Problem[] {
  if (granted.length === 0) return [];
  const { addresses, pool } = owner.hints;
  const ignored = ({ key, value }: AddressHint, ourAnnotation: string): Problem => ({
    reason: 'AnnotationIgnored',
    message:
      `The annotation ${key} asks for ${value}, but the ${kind} has ${granted.join(', ')}. Annotations of other ` +
      `load balancers only choose a first address. To move the ${kind}, use ${annotationKey(ourAnnotation)}; ` +
      `otherwise correct or remove ${key}.`,
  });
  const isGranted = (text: string): boolean => granted.some((ip) => ip === tryParseIpAddress(text));
  const missingAddresses =
    (addresses && splitList(addresses.value)?.filter((text) => !isGranted(text))) ?? [];
  const families = 'ipFamilies' in owner ? owner.ipFamilies : undefined;
  const isOfOtherFamily = (text: string): boolean => {
    const ip = tryParseIpAddress(text);
    return ip !== undefined && families?.includes(ipFamily(ip)) === false;
  };
  const hasGrantedAddress = (candidate: Pick<AddressPoolResource, 'spec'> | undefined): boolean =>
    granted.some((ip) => candidate?.spec.addresses.some((range) => isInIpRange(ip, range)) === true);
  // `poolWithoutStatus` leaves out the status of a pool, so that a change of it does not wake this reconcile.
  const poolsByName = pools.part(poolWithoutStatus);
  // An address that is in no pool any more has its own warning. It may well have come from the pool in the annotation,
  // so it is not reported here.
  const isOfOtherPool =
    pool !== undefined &&
    !hasGrantedAddress(poolsByName.get(pool.value)) &&
    (poolsByName.get(pool.value) === undefined || [...poolsByName.values()].some(hasGrantedAddress));
  return [
    ...(addresses === undefined || missingAddresses.length === 0
      ? []
      : [
          missingAddresses.every(isOfOtherFamily)
            ? lacksFamily(addresses, missingAddresses)
            : ignored(addresses, 'addresses'),
        ]),
    ...(isOfOtherPool ? [ignored(pool, 'address-pool')] : []),
  ];
}

function lacksFamily({ key }: AddressHint, lacking: readonly string[]): Problem {
  return {
    reason: 'AnnotationIgnored',
    message:
      `The annotation ${key} asks for ${lacking.join(', ')}, but the Service does not have that IP family. Set ` +
      'spec.ipFamilyPolicy: RequireDualStack, or remove the address from the annotation.',
  };
}

/**
 * Reports addresses that clients know and that a new status no longer has. `known` are the addresses in the stored
 * status of the Service or Gateway, and `next` those in the new one.
 * @param granted the addresses of its VirtualService
 */
export function warnOfLostAddresses(
  kind: 'Service' | 'Gateway',
  { known, next }: Readonly<Record<'known' | 'next', readonly string[]>>,
  granted: readonly IpAddress[],
): readonly Problem[] {
  const kept = new Set([...granted, ...next]);
  const lost = known.filter((address) => !kept.has(address));
  if (lost.length === 0) return [];
  const currentText = granted.length === 0 ? 'no address' : granted.join(', ');
  const message = `The ${kind} no longer has ${lost.join(', ')}. It now has ${currentText}; update what refers to it.`;
  return [{ reason: 'AddressLost', message }];
}

/** Reports settings in `spec.infrastructure.annotations`, where users of other Gateway controllers expect them. */
export function misplacedAnnotations(gateway: GatewayRecord): readonly Problem[] {
  return gateway.misplacedAnnotations.map((key) => {
    const ourKey = key.startsWith(annotationKey('')) ? key : annotationKey('source-ranges');
    const message = `${key} has no effect in spec.infrastructure.annotations. Write ${ourKey} in metadata.annotations.`;
    return { reason: 'AnnotationIgnored', message };
  });
}
