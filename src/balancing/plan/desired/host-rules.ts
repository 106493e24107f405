import { cacheSlot, type Caches, type IpAddress } from '#base';
import { createAddressPolicy } from '../addresses/address-policy.ts';
import { compilePools, selectorAdmissions, type Pools } from '../addresses/pools.ts';
import { computeNodePaths, isOnLink } from '../host/node-paths.ts';
import { hasCluster } from '../needs-cluster.ts';
import type { RealServerRules } from '../real-servers/server-maker.ts';
import type { DirectorFacts, PlanInput } from '../types.ts';

/** What planning derives from the host's facts and the pools alone, without any VirtualService. */
export interface HostRules extends Omit<RealServerRules, 'vips' | 'nodePorts' | 'caches'>, HostPools {
  readonly facts: DirectorFacts;
  /**
   * The text `pool namespace` for each namespace that the `namespaceSelector` of a pool admits (`selectorAdmissions`).
   */
  readonly admissions: readonly string[];
}

interface HostPools {
  /** Addresses that another program has added to the host. They are left alone, and never assigned automatically. */
  readonly additionalAddresses: ReadonlySet<IpAddress>;
  /**
   * How the pools bind and announce an address, whichever namespace uses it. It also covers the VIPs that have left all
   * pools but are still served.
   */
  readonly placement: Pick<Pools, 'isManagedElsewhere' | 'isRouted' | 'isAnnouncedByL2' | 'isOpen'>;
}

type PoolInputs = Pick<PlanInput, 'addressPools' | 'namespaceLabels'>;

const lastPoolInputs = cacheSlot<PoolInputs & Pick<DirectorFacts, 'additionalAddresses'>>();

export function hostRulesOf(input: PlanInput, caches: Caches): HostRules {
  const { facts, addressPools, announcingPools = addressPools, namespaceLabels } = input;
  const hostPoolInputs = caches.keep(lastPoolInputs, {
    addressPools: announcingPools,
    additionalAddresses: facts.additionalAddresses,
  });
  const hostPools = caches.memo(compileHostPools, hostPoolInputs, {});
  return caches.memo(computeHostRules, facts, { addressPools, namespaceLabels, ...hostPools });
}

function compileHostPools({
  addressPools,
  additionalAddresses,
}: PoolInputs & Pick<DirectorFacts, 'additionalAddresses'>): HostPools {
  const pools = compilePools(addressPools, undefined);
  const additional = new Set(additionalAddresses?.filter((ip) => !pools.isManagedElsewhere(ip)));
  const isManagedElsewhere = (ip: IpAddress): boolean => additional.has(ip) || pools.isManagedElsewhere(ip);
  return { additionalAddresses: additional, placement: { ...pools, isManagedElsewhere } };
}

function computeHostRules(
  facts: DirectorFacts,
  { addressPools, namespaceLabels, additionalAddresses, placement }: PoolInputs & HostPools,
  caches: Caches,
): HostRules {
  const pools: Pools = {
    ...compilePools(addressPools, namespaceLabels),
    isManagedElsewhere: (ip) => placement.isManagedElsewhere(ip),
    isRouted: (ip) => placement.isRouted(ip),
    isAnnouncedByL2: (ip) => placement.isAnnouncedByL2(ip),
  };
  const policy = createAddressPolicy(facts, (ip) => pools.isManagedElsewhere(ip));
  return {
    facts,
    admissions: selectorAdmissions(addressPools, namespaceLabels, caches),
    pools,
    placement,
    additionalAddresses,
    policy: {
      ...policy,
      // `isFree` says whether a pool may assign an address. A floating address is one that directors hold without a
      // VirtualService.
      isFree: (ip) => !additionalAddresses.has(ip) && !pools.isFloating(ip) && policy.isFree(ip),
    },
    hasCluster: hasCluster(facts),
    scripts: facts.scripts,
    ownAddresses: new Set<string>(facts.ownAddresses),
    otherDirectors: facts.otherDirectors && new Set<string>(facts.otherDirectors),
    failover: facts.failover,
    vrrpRole: facts.vrrpRole,
    nodeName: facts.nodeName,
    nodes: facts.cluster?.nodes,
    podCidrs: facts.cluster?.podCidrs ?? [],
    nodeAddresses: new Set<string>(facts.cluster?.nodeAddresses),
    nodePaths: computeNodePaths(facts),
    isOnLink: (ip) => isOnLink(ip, facts),
  };
}
