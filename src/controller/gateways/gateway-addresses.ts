import { isNamespaceAdmitted, readVirtualServiceStatus } from '#api';
import { ipFamily, tryParseIpAddress, type IpFamily, type Problem } from '#base';
import type { GatewayRecord } from '#cluster';
import { lacksPublicAddress } from '#gateway';
import {
  listAnnotatedAddresses,
  annotationKey,
  readAnnotations,
  describeAnnotation,
  areAddressesAmong,
} from '../services/annotations.ts';
import { poolWithoutStatus, type TrackedKinds } from '../stores/tracked-kinds.ts';
import { gatewayVirtualServiceKey } from './object-names.ts';

const ipFamilies: readonly IpFamily[] = ['IPv4', 'IPv6'];

/**
 * Returns the address fields of the VirtualService. The Gateway API has no field for IP families, so a Gateway gets one
 * address per family, like a Service with `PreferDualStack`, unless the user specifies addresses or families.
 * @param available the families in which it can have an address
 */
export function addressFields(gateway: GatewayRecord, available: readonly IpFamily[]): object {
  const annotations = readAnnotations(gateway);
  const { 'address-pool': pool, 'shared-address': sharedAs } = annotations;
  const named = namedAddresses(gateway);
  const families = namedFamilies(gateway) ?? available;
  const poolField = pool === undefined ? {} : { pool };
  const shared = sharedAs === undefined ? {} : { sharedAs };
  const poolAddressCount = countPoolChosenAddresses(gateway);
  const isOfEachFamily = poolAddressCount === 'OfEachFamily';
  const missing = families.filter((family) => !named.some((ip) => familyOf(ip) === family));
  const requestedFamilies = isOfEachFamily
    ? families
    : Array.from({ length: poolAddressCount }, (_, index) => missing[index] ?? families[0]);
  return {
    addresses: [
      ...named.map((ip) => ({ ip, ...poolField })),
      ...requestedFamilies.map((family) => ({ family, ...poolField, ...shared })),
    ],
    ...(isOfEachFamily && annotations['address-families'] === undefined && families.length > 1
      ? // A family for which no address is available is left out, instead of failing the Gateway.
        { missingAddresses: 'LeaveOut' }
      : {}),
  };
}

/**
 * Reports the `routability` fields that ask for an address that only some clients can reach. The Gateway does not get
 * such an address, because we cannot keep other clients from it.
 */
export function routabilityProblems({ restrictedRoutability = [] }: GatewayRecord): readonly Problem[] {
  return restrictedRoutability.map((field) => ({
    reason: 'UnsupportedAddress',
    message:
      `${field} asks for an address that only some clients can reach, which lvs-operator cannot ensure, so it is ` +
      `not served, and neither are addresses without a value beside it. ` +
      `Remove that field, and list the clients in the annotation ${annotationKey('source-ranges')}. ` +
      'That needs a VIP, and does not work on the address of a node.',
  }));
}

export function addressProblems(gateway: GatewayRecord): readonly Problem[] {
  // The Gateway asks only for addresses of restricted `routability`, and so has none left.
  if (lacksPublicAddress(gateway)) return routabilityProblems(gateway);
  const unsupported = gateway.addresses.find(({ type }) => type !== 'IPAddress');
  if (unsupported !== undefined) {
    const message = `spec.addresses has an address of type ${unsupported.type}, and only IPAddress is supported.`;
    return [{ reason: 'UnsupportedAddress', message }];
  }
  const named = namedAddresses(gateway);
  if (!areAddressesAmong(listAnnotatedAddresses(readAnnotations(gateway)) ?? [], named)) {
    const message = 'spec.addresses and the annotation name different addresses. Remove the annotation.';
    return [{ reason: 'AddressNamedTwice', message }];
  }
  if (namedFamilies(gateway) !== undefined && countPoolChosenAddresses(gateway) === 0) {
    const message =
      `${describeAnnotation('address-families')} applies only to addresses that AddressPools choose, ` +
      'but all are set explicitly. Remove it.';
    return [{ reason: 'AddressFamiliesUnused', message }];
  }
  return [];
}

/**
 * Returns the IP families in which a Gateway can have an address: those that both the AddressPools and the cluster's
 * Service CIDRs have, and those in which it already has one.
 */
export function availableFamilies(
  gateway: GatewayRecord,
  { addressPools, serviceCidrs, namespaces, virtualServices }: TrackedKinds,
): readonly IpFamily[] {
  const { namespace } = gateway;
  const { 'address-pool': poolName } = readAnnotations(gateway);
  const labels = namespaces.store.get(namespace)?.labels;
  const inPools = new Set(
    // `poolWithoutStatus` leaves out the status of a pool, so that a change of it does not wake this reconcile.
    [...addressPools.store.part(poolWithoutStatus).values()]
      .filter(({ name, spec }) => (poolName === undefined ? spec.default : name === poolName))
      .filter(({ spec }) => isNamespaceAdmitted(spec, namespace, labels))
      .flatMap(({ spec }) => spec.addresses.map(({ first }) => ipFamily(first))),
  );
  const serviceFamilies = new Set(
    [...serviceCidrs.store.values()].flatMap(({ cidrs }) => cidrs.map(({ address }) => ipFamily(address))),
  );
  const virtualService = virtualServices.store.get(gatewayVirtualServiceKey(gateway));
  const held = new Set(
    virtualService && readVirtualServiceStatus(virtualService).addresses.map(({ ip }) => ipFamily(ip)),
  );
  const usable = ipFamilies.filter(
    (family) =>
      held.has(family) ||
      (inPools.has(family) && (serviceFamilies.size === 0 || serviceFamilies.has(family))),
  );
  if (usable.length > 0) return usable;
  return inPools.size > 0 ? [...inPools] : ['IPv4'];
}

/** Returns the addresses that the user specified, in the spec or the annotation. */
export function namedAddresses(gateway: GatewayRecord): readonly string[] {
  const named = gateway.addresses.flatMap(({ value }) => (value === '' ? [] : [value]));
  return named.length > 0 ? named : (listAnnotatedAddresses(readAnnotations(gateway)) ?? []);
}

/**
 * Returns how many addresses AddressPools choose: one for each entry of `spec.addresses` without a value. If the
 * Gateway names no address and has at most one such entry, they choose one of each family.
 */
function countPoolChosenAddresses(gateway: GatewayRecord): number | 'OfEachFamily' {
  const emptyEntries = gateway.addresses.filter(({ value }) => value === '').length;
  return emptyEntries <= 1 && namedAddresses(gateway).length === 0 ? 'OfEachFamily' : emptyEntries;
}

function namedFamilies(gateway: GatewayRecord): readonly string[] | undefined {
  return readAnnotations(gateway)
    ['address-families']?.split(',')
    .map((family) => family.trim());
}

function familyOf(ip: string): IpFamily | undefined {
  const parsed = tryParseIpAddress(ip);
  return parsed && ipFamily(parsed);
}
