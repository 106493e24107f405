import { isIntercepting } from '#api';
import {
  cacheSlot,
  compareText,
  flatten,
  ipFamily,
  isEqualJson,
  mergeNetworks,
  networkOfHost,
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
  VirtualServiceDraft,
} from '../types.ts';

type Surroundings = Pick<PlanInput, 'addressPools' | 'facts'>;

const lastInterceptions = cacheSlot<readonly DesiredInterception[]>(isEqualJson);

/** Returns the traffic of the services with networks, without that of the directors, their VIPs and the cluster. */
export function listInterceptions(
  { drafts, poolNames }: Pick<AcceptedServices, 'drafts' | 'poolNames'>,
  { addressPools, facts }: Surroundings,
  caches: Caches,
): readonly DesiredInterception[] {
  const intercepting = caches.map(ifIntercepting, drafts);
  if (intercepting.size === 0) return [];
  const strays = flatten(caches.join(vipsOutsidePools, [drafts, poolNames]));
  return caches.keep(
    lastInterceptions,
    caches.memo(describeTraffic, intercepting, { addressPools, facts, strays }),
  );
}

const ifIntercepting = (draft: VirtualServiceDraft) =>
  isIntercepting(draft.resource.spec) ? draft : undefined;

const vipsOutsidePools = (
  draft: VirtualServiceDraft | undefined,
  pools: readonly (string | undefined)[] | undefined,
) => (pools?.includes(undefined) === true ? draft?.vips : undefined);

function describeTraffic(
  intercepting: ReadonlyMap<string, VirtualServiceDraft>,
  { addressPools: pools, facts, strays }: Surroundings & { readonly strays: readonly IpAddress[] },
): readonly DesiredInterception[] {
  const own = listOwnNetworks(facts);
  // Whole pools are exempt, so that a new VIP changes no rule.
  const virtual = [
    ...pools.flatMap(({ spec }) => spec.addresses.flatMap(networksOfRange)),
    ...pools.flatMap(({ spec }) => spec.floatingAddresses ?? []).map(networkOfHost),
    ...strays.map(networkOfHost),
  ];
  const exempt = mergeNetworks([...own, ...virtual, ...facts.reservedCidrs, ...reservedNetworks]);
  const all = [...intercepting.values()].flatMap(({ resource: { spec }, services }) =>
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
        exemptSources: exemptionsIn(sources, own),
        exemptDestinations: exemptionsIn(destinations, exempt),
        whenUnavailable: spec.whenUnavailable ?? 'Route',
      };
    }),
  );
  return all.toSorted((a, b) => a.mark - b.mark);
}

/** Leaves out what no packet could match, because each exemption is a rule. */
export function exemptionsIn(networks: readonly Cidr[], exempt: readonly Cidr[]): readonly Cidr[] {
  return mergeNetworks(exempt.filter((one) => overlapsNetworks(one, networks)));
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
  return [...hosts.map(networkOfHost), ...podCidrs, ...serviceCidrs];
}
