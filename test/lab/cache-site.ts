import assert from 'node:assert/strict';
import type { LabHost } from './host.ts';
import type { LabNetwork, RealServerHost } from './network.ts';

/** The lab's network with directors as routers. Its last server is the Internet, and the others are caches. */
export interface CacheSite extends LabNetwork {
  readonly caches: readonly RealServerHost[];
  readonly origin: RealServerHost;
}

/** The nth (from 0) address of the origin. */
export const destination4 = (n: number): string => `198.18.0.${n + 1}`;
export const destination6 = (n: number): string => `2001:2::${(n + 1).toString(16)}`;

export async function layOutCacheSite(network: LabNetwork): Promise<CacheSite> {
  const origin = network.realServers.at(-1) ?? assert.fail();
  await origin.ip(['route add local 198.18.0.0/24 dev lo', 'route add local 2001:2::/64 dev lo']);
  for (const host of network.directors)
    await host.ip([`route add 198.18.0.0/24 via ${origin.rip4}`, `route add 2001:2::/64 via ${origin.rip6}`]);
  return { ...network, origin, caches: network.realServers.slice(0, -1) };
}

/** Runs iptables and ip6tables with each of these arguments. */
export async function inBothFamilies(host: LabHost, ...rules: readonly string[]): Promise<void> {
  const commands = rules.flatMap((rule) => [`iptables -w ${rule}`, `ip6tables -w ${rule}`]);
  await host.check(['sh', '-ec', commands.join('\n')]);
}
