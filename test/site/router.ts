/** Makes the client of a lab network a router, with the site's clients behind it. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LabHost } from '../lab/host.ts';
import { ownObject } from '../support/objects.ts';
import type { Site } from './site.ts';

export const routerIps = ['192.0.2.200', '2001:db8:c::c8'];

/** The addresses of `site.client`, in both families. Only the outsider is not in `sourceRanges`. */
export const clients = {
  admitted: ['198.18.0.10', '2001:db8:a::10'],
  banned: ['198.18.0.11', '2001:db8:a::11'],
  outsider: ['198.18.0.200', '2001:db8:a::200'],
};
export const sourceRanges = ['198.18.0.0/25', '2001:db8:a::/120'];

/** What a host in the clients' subnet needs. */
export const defaultRoutes = routerIps.map((ip) => `route replace default via ${ip}`);

export async function addRouter(site: Site): Promise<void> {
  const { client: router, realServers } = site.network;
  site.client = new LabHost('far', `${router.namespace}-far`);
  await router.ip([
    `netns add ${site.client.namespace}`,
    `link add far up type veth peer name eth0 netns ${site.client.namespace}`,
    'addr add 198.18.0.1/24 dev far',
    'addr add 2001:db8:a::1/64 dev far nodad',
    'route del 0.0.0.0/0',
    'route del ::/0',
  ]);
  await site.client.ip([
    'link set lo up',
    'link set eth0 up',
    ...Object.values(clients).flatMap(([ip4, ip6]) => [
      `addr add ${ip4}/24 dev eth0`,
      `addr add ${ip6}/64 dev eth0 nodad`,
    ]),
    'route add default via 198.18.0.1',
    'route add default via 2001:db8:a::1',
  ]);
  // ECMP by the 5-tuple. Policy 1 would take the hash of the client's socket, which changes at each retransmission.
  for (const family of ['ipv4', 'ipv6'])
    await router.sysctl({
      [`net/${family}/conf/all/forwarding`]: 1,
      [`net/${family}/fib_multipath_hash_fields`]: 0x37,
      [`net/${family}/fib_multipath_hash_policy`]: 3,
    });
  for (const server of realServers)
    await server.ip(
      ['198.18.0.0/24', '2001:db8:a::/64'].map(
        (to, family) => `route add ${to} via ${routerIps[family]} dev eth1 table 100`,
      ),
    );
}

/** Runs BIRD on the router, and gives the directors a BGPPeer for each family. */
export async function startBgp(site: Site): Promise<void> {
  const protocols = (['4', '6'] as const).flatMap((version) => [
    `protocol kernel { ipv${version} { export all; }; merge paths on; }`,
    ...site.network.directors.map(
      ({ uplink }) => `protocol bgp {
        local as 64513; neighbor ${uplink[`ip${version}`]} as 64512; passive; hold time 9; error wait time 1, 1;
        ipv${version} { import all; export none; };
      }`,
    ),
  ]);
  const path = join(mkdtempSync(join(tmpdir(), 'router-')), 'bird');
  writeFileSync(path, ['protocol device {}', ...protocols].join('\n'));
  site.network.client.spawn(['bird', '-f', '-c', path, '-s', `${path}.control`]);
  const peers = routerIps.map((address, index) =>
    ownObject('BGPPeer', `router${index}`, { address, asn: 64513, localASN: 64512 }),
  );
  await site.apply('peers', peers);
}
