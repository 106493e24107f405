import type { IpAddress } from '#base';
import type { Flow } from '#capture';
import { formatAddressAndPort } from '#ipvs';
import type { DesiredVirtualService } from '#plan';
import type { Growth } from './server-counters.ts';
import type { Sample } from './service-record.ts';

export interface Surroundings {
  isOwn(ip: IpAddress): boolean;
  /** Lists the neighbours with this MAC address. */
  neighboursAt(mac: number): readonly IpAddress[];
}

/** Returns the key of the real server that a connection was forwarded to. */
export function findServer(
  flow: Flow,
  { realServers }: DesiredVirtualService,
  host: Surroundings,
): string | undefined {
  const { forwardedTo: to } = flow;
  if (to === undefined) {
    // Packets for a server on this host pass no interface.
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

export function isUnplaced({ flow, server }: Sample): boolean {
  return flow.isForwardingSeen && server === undefined;
}

/** Two readings of the counters. */
const recentMs = 10_000;

/**
 * A SYN that was not seen to leave has met the director's firewall, or has a server that cannot be reached. This gives
 * such connections to the servers for which IPVS has counted some while none was seen.
 */
export function placeByCounters(
  samples: readonly Sample[],
  growth: ReadonlyMap<string, Growth>,
  nowMs: number,
): ReadonlyMap<Sample, string> {
  const recent = samples.filter(({ flow }) => nowMs - flow.startMs < recentMs);
  const seen = new Set(
    recent
      .filter(({ flow }) => flow.forwardedTo !== undefined || flow.isEstablished)
      .map(({ server }) => server),
  );
  const unplaced = recent.filter(isUnplaced);
  const weight = unplaced[0]?.flow.weight ?? 1;
  const placed = new Map<Sample, string>();
  for (const [server, { connections }] of growth) {
    // A thinned sample may lack a server by chance.
    if (seen.has(server) || (weight > 1 && connections < 4 * weight)) continue;
    for (const sample of unplaced.splice(0, connections / weight)) placed.set(sample, server);
  }
  return placed;
}
