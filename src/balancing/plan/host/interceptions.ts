import { isIntercepting } from '#api';
import {
  cacheSlot,
  compareText,
  flatten,
  ipFamily,
  isEqualJson,
  mergeNetworks,
  singleAddressCidr,
  networksOfRange,
  overlapsNetworks,
  type Caches,
  type Cidr,
  type IpAddress,
} from '#base';
import { reservedNetworks } from '../addresses/reserved-addresses.ts';
import { networksOf } from '../services/intercept-admission.ts';
import type {
  AcceptedServices,
  DesiredInterception,
  DirectorFacts,
  PlanInput,
  VirtualServicePlan,
} from '../types.ts';

type HostContext = Pick<PlanInput, 'addressPools' | 'facts'>;

const lastInterceptions = cacheSlot<readonly DesiredInterception[]>(isEqualJson);

/**
 * Returns the traffic to intercept for transparent caches. Their VirtualServices have destination networks instead of
 * VIPs. The traffic of the directors, their VIPs and the cluster is exempt.
 */
export function listInterceptions(
  { plans, poolNames }: Pick<AcceptedServices, 'plans' | 'poolNames'>,
  { addressPools, facts }: HostContext,
  caches: Caches,
): readonly DesiredInterception[] {
  const intercepting = caches.map(ifIntercepting, plans);
  if (intercepting.size === 0) return [];
  const vipsWithoutPool = flatten(caches.join(vipsOutsidePools, [plans, poolNames]));
  return caches.keep(
    lastInterceptions,
    caches.memo(computeInterceptions, intercepting, { addressPools, facts, vipsWithoutPool }),
  );
}

const ifIntercepting = (plan: VirtualServicePlan) => (isIntercepting(plan.resource.spec) ? plan : undefined);

/**
 * Selects the VIPs of a VirtualService if one of them has left all pools. Exempting the pools does not cover that VIP.
 */
const vipsOutsidePools = (
  plan: VirtualServicePlan | undefined,
  pools: readonly (string | undefined)[] | undefined,
) => (pools?.includes(undefined) === true ? plan?.vips : undefined);

function computeInterceptions(
  intercepting: ReadonlyMap<string, VirtualServicePlan>,
  {
    addressPools: pools,
    facts,
    vipsWithoutPool,
  }: HostContext & { readonly vipsWithoutPool: readonly IpAddress[] },
): readonly DesiredInterception[] {
  const ownNetworks = listOwnNetworks(facts);
  // Whole pools are exempt, so that a new VIP changes no rule.
  const vipNetworks = [
    ...pools.flatMap(({ spec }) => spec.addresses.flatMap(networksOfRange)),
    ...pools.flatMap(({ spec }) => spec.floatingAddresses ?? []).map(singleAddressCidr),
    ...vipsWithoutPool.map(singleAddressCidr),
  ];
  const exemptNetworks = mergeNetworks([
    ...ownNetworks,
    ...vipNetworks,
    ...facts.reservedCidrs,
    ...reservedNetworks,
  ]);
  const interceptions = [...intercepting.values()].flatMap(({ resource: { spec }, services }) =>
    services.flatMap(({ service: { key }, family }) => {
      if (key.kind !== 'mark') return [];
      const ofFamily = (networks: readonly Cidr[]) =>
        mergeNetworks(networks.filter(({ address }) => ipFamily(address) === family));
      const [sources, destinations] = [ofFamily(spec.sourceRanges), ofFamily(networksOf(spec))];
      return {
        family,
        mark: key.mark,
        ports: spec.ports
          .map(({ protocol, port, endPort = port }) => ({ protocol, port, endPort }))
          .toSorted((a, b) => compareText(a.protocol, b.protocol) || a.port - b.port),
        sources,
        destinations,
        exemptSources: overlappingExemptions(sources, ownNetworks),
        exemptDestinations: overlappingExemptions(destinations, exemptNetworks),
        whenUnavailable: spec.whenUnavailable ?? 'Route',
      };
    }),
  );
  return interceptions.toSorted((a, b) => a.mark - b.mark);
}

/**
 * Returns the exempt networks that overlap `networks`. The others could match no packet, and each exemption costs a
 * rule.
 */
export function overlappingExemptions(networks: readonly Cidr[], exempt: readonly Cidr[]): readonly Cidr[] {
  return mergeNetworks(exempt.filter((network) => overlapsNetworks(network, networks)));
}

function listOwnNetworks({
  ownAddresses,
  otherDirectors = [],
  failover,
  cluster,
}: DirectorFacts): readonly Cidr[] {
  const { nodeAddresses = [], apiServerAddresses = [], podCidrs = [], serviceCidrs = [] } = cluster ?? {};
  const hosts = [
    ...ownAddresses,
    ...otherDirectors,
    ...(failover?.gatewayAddresses ?? []),
    ...nodeAddresses,
    ...apiServerAddresses,
  ];
  return [...hosts.map(singleAddressCidr), ...podCidrs, ...serviceCidrs];
}
