/**
 * A pool may offer the address of a node instead of a VIP. Client addresses are kept by another forwarding method
 * there, so the translation of a Service or Gateway must know beforehand which kind of address it gets.
 */
import { virtualAddressName } from '#api';
import { ipFamily, tryParseIpAddress, type IpFamily } from '#base';
import type { GatewayRecord, ServiceRecord } from '#cluster';
import { compilePools, wasNodeAddress, type Pools } from '#plan';
import { poolWithoutStatus, type TrackedKinds } from '../stores/tracked-kinds.ts';
import { readAnnotations, splitList } from './annotations.ts';

/** The forwarding that keeps client addresses on the address of a node: NAT without SNAT, to the pods of that node. */
export const localPodForwarding = { forwarding: { method: 'NAT', sourceNAT: false } } as const;

/** Whether an address was that of a node when a VirtualService got it, or a pool says that it is. */
export function isNodeAddress(text: string, kinds: TrackedKinds): boolean {
  const ip = tryParseIpAddress(text);
  const record = ip && kinds.virtualAddresses.store.get(virtualAddressName(ip));
  return (
    wasNodeAddress(record?.spec) ||
    readPools('', kinds).nodeAddresses.some((nodeAddress) => nodeAddress === ip)
  );
}

/** Returns the address pools, with the labels of one namespace, by which a pool may admit it. */
export function readPools(namespace: string, { addressPools, namespaces }: TrackedKinds): Pools {
  const pools = [...addressPools.store.part(poolWithoutStatus).values()];
  const labels = new Map([[namespace, namespaces.store.get(namespace)?.labels ?? {}]]);
  return compilePools(
    pools.map(({ name, spec }) => ({ metadata: { name }, spec })),
    labels,
  );
}

/**
 * Whether a Service or Gateway has or will get the address of a node. It tries the sources of an address in the same
 * order as `chooseFirstAddresses`.
 * @param named the addresses in its spec or in our annotation
 * @param known its present addresses, or those that it had before it was restored from a backup of the cluster
 */
export function getsNodeAddress(
  owner: ServiceRecord | GatewayRecord,
  {
    named,
    known,
    families,
  }: Record<'named' | 'known', readonly string[]> & { families: readonly IpFamily[] },
  { pools, kinds }: { readonly pools: Pools; readonly kinds?: TrackedKinds },
): boolean {
  const parse = (texts: readonly string[] = []) => texts.flatMap((text) => tryParseIpAddress(text) ?? []);
  const isOfNode = (ip: string | undefined): boolean =>
    pools.nodeAddresses.some((nodeAddress) => nodeAddress === ip);
  if (named.length > 0 || pools.nodeAddresses.length === 0) return parse(named).some(isOfNode);
  const pool = readAnnotations(owner)['address-pool'];
  // `hints` has what the annotations of other load balancers ask for.
  const preferred = parse([...known, ...(splitList(owner.hints.addresses?.value) ?? [])])
    .filter((ip) => isOfNode(ip) || !kinds || !isNodeAddress(ip, kinds))
    .filter((ip) => pool === undefined || pools.get(pool)?.addresses.has(ip));
  const choose = (family: IpFamily) =>
    preferred.find((ip) => ipFamily(ip) === family) ??
    pools.chooseNodeAddress(family, pool ?? owner.hints.pool?.value, owner.namespace);
  return families.map(choose).some(isOfNode);
}
