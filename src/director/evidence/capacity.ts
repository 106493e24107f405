import { countSourcePorts, rulesOfVip } from '#host-network';
import { procServiceName, recommendedHashBits, type ProcConnections } from '#ipvs';
import type { ConntrackReading } from '#runtime';
import type { HostTraffic } from '../host/host-traffic.ts';
import type { ServiceIndex } from './service-index.ts';

/** A kernel table that is running out. */
export interface Shortage {
  readonly reason: 'SourcePortsLow' | 'ConntrackNearlyFull' | 'ConntrackLimitLow' | 'HashTableSmall';
  /** It contains no figures that vary with the traffic, so that it changes only when the shortage does. */
  readonly message: string;
}

/** How many of the SNAT source ports towards one real server are in use. */
export interface SourcePortUse {
  readonly realServer: string;
  /** From 0 to 1, in hundredths. */
  readonly share: number;
}

export interface TableUse {
  readonly conntrack: ConntrackReading | undefined;
  /** The conntrack limit that would suit this host, if the actual one is lower. */
  readonly recommendedLimit: number | undefined;
  readonly sourcePorts: SourcePortUse | undefined;
  readonly connections: number;
  /** The `conn_tab_bits` of IPVS, whose hash table has 2 to this power buckets. */
  readonly hashBits: number | undefined;
}

/** The share from which a table counts as nearly full. The Prometheus alerts use the same threshold. */
export const nearlyFullShare = 0.8;
const connectionsPerBucket = 8;
/** Fewer connections than this use less than a hundredth of the source ports, so they are not worth counting. */
export const minConnectionsToCount = 600;

/** Lists the shortages, the most urgent first. */
export function findShortages({
  conntrack,
  recommendedLimit,
  sourcePorts,
  connections,
  hashBits,
}: TableUse): readonly Shortage[] {
  const found: Shortage[] = [];
  if (sourcePorts !== undefined && sourcePorts.share >= nearlyFullShare)
    found.push({
      reason: 'SourcePortsLow',
      message:
        `SNAT connections to ${sourcePorts.realServer} use over 80 % of the source ports, and new ones fail when none ` +
        'is left. Add real servers, or give them more addresses or ports.',
    });
  if (
    conntrack !== undefined &&
    conntrack.limit > 0 &&
    conntrack.entries >= nearlyFullShare * conntrack.limit
  )
    found.push({
      reason: 'ConntrackNearlyFull',
      message:
        `The conntrack table has used over 80 % of its ${conntrack.limit} entries, and new connections fail when it ` +
        'is full. Raise net.netfilter.nf_conntrack_max.',
    });
  if (recommendedLimit !== undefined)
    found.push({
      reason: 'ConntrackLimitLow',
      message:
        "The conntrack limit is low for this host's memory, and the director may not raise it. Set " +
        `net.netfilter.nf_conntrack_max to ${recommendedLimit}.`,
    });
  if (hashBits !== undefined && connections > connectionsPerBucket * 2 ** hashBits)
    found.push({
      reason: 'HashTableSmall',
      message:
        `IPVS has over ${connectionsPerBucket} connections for each of its ${2 ** hashBits} hash buckets, which slows ` +
        `every packet. ${describeHashRemedy(Math.max(recommendedHashBits, hashBits + 3))}`,
    });
  return found;
}

export function describeHashRemedy(bits: number): string {
  return `Put "options ip_vs conn_tab_bits=${bits}" into /etc/modprobe.d/ip_vs.conf, then drain and reboot the host.`;
}

/**
 * Finds the real server with the fewest SNAT source ports left. A connection occupies its port for as long as it is in
 * the IPVS table. A service with several ports counts as if they were one, which errs on the safe side.
 * @param counts connection counts by `procServiceName`. Only the servers of services with many connections are read.
 */
export function findBusiestSourcePorts(
  index: ServiceIndex,
  counts: ReadonlyMap<string, ProcConnections>,
  traffic: Pick<HostTraffic, 'observeRealServerStats'>,
): SourcePortUse | undefined {
  const { services, packetRules } = index.desired;
  const shares = new Map<string, number>();
  let busiest: SourcePortUse | undefined;
  for (const service of services.values()) {
    const { active = 0, inactive = 0 } = counts.get(procServiceName(service.key)) ?? {};
    if (active + inactive < minConnectionsToCount || !index.hasSourceNat(service)) continue;
    const protocol = index.protocolOf(service) ?? 'TCP';
    // The VIP, if SNAT uses it as the source address of these connections. The ports that services claim on it are then
    // not available as source ports.
    const sourceVip =
      protocol === 'TCP'
        ? index
            .vipsOf(service)
            .find(
              (vip) =>
                packetRules.sourceVips?.includes(vip) === true &&
                rulesOfVip(packetRules, vip).sourceVips.length > 0,
            )
        : undefined;
    const ports = countSourcePorts(sourceVip && rulesOfVip(packetRules, sourceVip).claims);
    for (const [realServer, { config, connections }] of traffic.observeRealServerStats(service.key)) {
      if (config.forwarding !== 'NAT') continue;
      const key = `${sourceVip} ${protocol} ${realServer}`;
      const share = (shares.get(key) ?? 0) + (connections.active + connections.inactive) / ports;
      shares.set(key, share);
      if (share > (busiest?.share ?? 0)) busiest = { realServer, share };
    }
  }
  return busiest && { ...busiest, share: Math.min(100, Math.floor(100 * busiest.share)) / 100 };
}
