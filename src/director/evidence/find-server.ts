import type { IpAddress } from '#base';
import type { Flow } from '#capture';
import { formatAddressAndPort } from '#ipvs';
import type { DesiredVirtualService } from '#plan';
import type { CounterGrowth } from './server-counters.ts';
import type { Sample } from './service-record.ts';

/** Looks up the addresses of this host and of its neighbours. */
export interface HostAddresses {
  isOwn(ip: IpAddress): boolean;
  /** Lists the neighbours with this MAC address. */
  neighboursAt(mac: number): readonly IpAddress[];
}

/** Returns the key of the real server that a sampled connection (`flow`) was forwarded to. */
export function findServerOfFlow(
  flow: Flow,
  { realServers }: DesiredVirtualService,
  host: HostAddresses,
): string | undefined {
  const { forwardedTo: to } = flow;
  if (to === undefined) {
    // Packets for a server on this host pass no interface. Only a completed handshake, or a reply that has left for the
    // client (`passed`), shows that such a server got the connection.
    if (!flow.isEstablished && flow.reply !== 'passed') return undefined;
    return [...realServers].find(([, { key }]) => host.isOwn(key.rip))?.[0];
  }
  // DR changes only the MAC address.
  for (const rip of to.ip === flow.vip ? host.neighboursAt(to.mac) : [to.ip])
    for (const port of [to.port, 0]) {
      const key = formatAddressAndPort(rip, port);
      if (realServers.has(key)) return key;
    }
  return undefined;
}

/** Whether the real server of a sampled connection is still unknown, although its outgoing packets were captured. */
export function lacksServer({ flow, server }: Sample): boolean {
  return flow.isForwardedSynSampled && server === undefined;
}

/** Samples count as recent for this long, which covers two readings of the IPVS counters. */
const recentMs = 10_000;

/**
 * Guesses the real server of connections whose SYN was not seen to leave this host. Such a SYN was dropped by the
 * director's firewall, or its server cannot be reached. The connections are assigned to the servers whose IPVS counters
 * have grown although no sampled connection went to them.
 */
export function assignByCounters(
  samples: readonly Sample[],
  growth: ReadonlyMap<string, CounterGrowth>,
  nowMs: number,
): ReadonlyMap<Sample, string> {
  const recent = samples.filter(({ flow }) => nowMs - flow.startMs < recentMs);
  const seenServers = new Set(
    recent
      .filter(({ flow }) => flow.forwardedTo !== undefined || flow.isEstablished)
      .map(({ server }) => server),
  );
  const unassigned = recent.filter(lacksServer);
  const samplingFactor = unassigned[0]?.flow.weight ?? 1;
  const assigned = new Map<Sample, string>();
  for (const [server, { connections }] of growth) {
    // If only one in `samplingFactor` connections is sampled, a server with few connections may be missing from the
    // sample by chance.
    if (seenServers.has(server) || (samplingFactor > 1 && connections < 4 * samplingFactor)) continue;
    for (const sample of unassigned.splice(0, connections / samplingFactor)) assigned.set(sample, server);
  }
  return assigned;
}
