/** Services and networks that several test files put on a site. */
import { readStatus, sleep } from '../kernel/director-eyes.ts';
import {
  clusterPool,
  file,
  labPool,
  objectText,
  realServer,
  virtualService,
} from '../kernel/director-objects.ts';
import type { LabHost } from '../lab/host.ts';
import { startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Site, type SiteDirector } from './site.ts';

const servers = { http: [80], echo: [7] };
const ports = Object.entries(servers).map(([name, [port]]) => ({ name, port }));

export const vip = '192.0.2.150';
/** In a second network, on `eth2`. */
export const secondVip = '203.0.113.50';
export const routedVips = ['203.0.113.1', '2001:db8:f::1'];
/** The director that keeps routed addresses in any case has it on `lo`. */
export const keeperMark = '169.254.77.78';

/** NAT, DR and TUN in both families, with two real servers and a dead one that no request may reach. */
export async function startEveryMethod(): Promise<Site> {
  const site = await Site.layOut({ realServers: 3 });
  const { realServers, vip4, vip6 } = site.network;
  for (const server of realServers) await server.prepareForTunnel([2, 3].flatMap((n) => [vip4(n), vip6(n)]));
  await startServers(realServers.slice(0, 2), servers);
  const rips = [realServers.map(({ rip4 }) => rip4), realServers.map(({ rip6 }) => rip6)];
  const echoes = ['NAT', 'DR', 'TUN'].flatMap((method, index) =>
    [vip4(index + 1), vip6(index + 1)].map((ip, family) => {
      const name = `${method.toLowerCase()}${family}`;
      const spec = {
        ports: [ports[1]],
        forwarding: { method },
        healthCheck: { tcp: {}, intervalSeconds: 5 },
      };
      return file(virtualService(name, ip, spec), realServer(name, rips[family]));
    }),
  );
  const web = virtualService('web', vip, { healthCheck: { tcp: {}, intervalSeconds: 1 } });
  await site.start(file(labPool, web, realServer('web', rips[0]), ...echoes));
  await until('the dead real server has no clients', () =>
    site.directors.every((one) => readStatus(one).failing.length > echoes.length),
  );
  return site;
}

/** NAT services on two uplinks. It starts no director. @param spec more fields of the VirtualServices */
export async function layOutTwoUplinks(directors: number, spec: object = {}): Promise<Site> {
  const site = await Site.layOut({ directors });
  const { client, realServers } = site.network;
  await site.wire('add second up type bridge stp_state 0 forward_delay 0');
  for (const [index, host] of [client, ...site.network.directors].entries()) {
    await site.wire(
      `add ${host.name}-eth2 up master second type veth peer name eth2 netns ${host.namespace}`,
    );
    await host.ip(['link set eth2 up', `address add 203.0.113.${index + 1}/24 dev eth2`]);
  }
  await startServers(realServers, servers);
  const manifest = file(
    objectText('AddressPool', 'lab', { ...clusterPool, addresses: [`${vip}/32`, `${secondVip}/32`] }),
    ...Object.entries({ web: vip, partner: secondVip }).flatMap(([name, ip], index) => [
      virtualService(name, ip, { ports, ...spec }),
      realServer(name, realServers[index].rip4),
    ]),
  );
  for (const director of site.directors) director.write('all.yaml', manifest);
  return site;
}

/** Two directors in subnets of their own, with routed VIPs. The client is their router. */
export async function startTwoSubnets() {
  const site = await Site.layOut();
  const { client, directors, realServers } = site.network;
  const ips = ['192.0.2.1', '192.0.3.2'];
  await client.ip(['addr add 192.0.3.200/24 dev eth0']);
  await client.sysctl({
    'net/ipv4/ip_forward': 1,
    'net/ipv4/conf/all/send_redirects': 0,
    'net/ipv4/conf/eth0/send_redirects': 0,
  });
  await directors[1].ip(['addr del 192.0.2.2/24 dev eth0', `addr add ${ips[1]}/24 dev eth0`]);
  // With these routes, DNS servers do not answer, and nothing says so at once: keepalived must not ask them.
  for (const [index, host] of directors.entries())
    await host.ip([`route add default via 192.0.${2 + index}.200`]);
  for (const server of realServers) await server.prepareForDirectReturn(routedVips);
  await startServers(realServers, servers);
  const spec = { ports, forwarding: { method: 'DR' }, scheduler: 'mh', schedulerFlags: ['mh-port'] };
  const manifest = file(
    objectText('AddressPool', 'lab', { ...clusterPool, announce: { routed: {} } }),
    ...routedVips.flatMap((ip, family) => [
      virtualService(`web${family}`, ip, spec),
      ...realServers.map(({ rip4, rip6 }) => realServer(`web${family}`, [rip4, rip6][family])),
    ]),
  );
  const router = followAddresses(site, [ips, directors.map(({ uplink }) => uplink.ip6)]);
  await site.start(manifest, { directors: ips, gatewayAddresses: [] });
  await untilRouted(site, site.directors);
  return { site, router };
}

/** As a BGP speaker does, leads clients to the directors that have the VIPs, unless `staticRouteTo` names one. */
function followAddresses(site: Site, nextHops: readonly string[][]) {
  let isStopped = false;
  const router = {
    staticRouteTo: undefined as SiteDirector | undefined,
    stop: () => {
      isStopped = true;
      return following;
    },
  };
  const isNextHop = (one: SiteDirector) =>
    router.staticRouteTo ? one === router.staticRouteTo : routedVips.some((ip) => site.holds(one, ip));
  const following = (async () => {
    for (let last = ''; ; await sleep(200)) {
      if (isStopped) return;
      const routes = [`${routedVips[0]} src 192.0.2.200`, routedVips[1]].map((route, family) => {
        const hops = nextHops[family].filter((_, index) => isNextHop(site.directors[index]));
        return hops.length === 0
          ? `route flush ${routedVips[family]}`
          : `route replace ${route} nexthop via ${hops.join(' nexthop via ')}`;
      });
      if (routes.join() !== last) await site.client.ip(routes);
      last = routes.join();
    }
  })();
  return router;
}

export function hasRoutedVips(site: Site, director: SiteDirector): boolean {
  return routedVips.every((ip) => site.holds(director, ip));
}

/** Waits until the routed VIPs are on these directors, and on no others. */
export async function untilRouted(site: Site, directors: readonly SiteDirector[]): Promise<void> {
  await until(`${directors.map(({ host }) => host.name).join(' and ')} have the addresses`, () =>
    site.directors.every((one) => routedVips.every((ip) => site.holds(one, ip) === directors.includes(one))),
  );
}

/** Gives a host a default-deny firewall without any rule for directors, and a port that it publishes as Docker does. */
export async function addFirewall(host: LabHost): Promise<void> {
  const filter = ':INPUT DROP [0:0]\n:FORWARD DROP [0:0]\n:OUTPUT ACCEPT [0:0]\n-A INPUT -i lo -j ACCEPT';
  const nat =
    '-A PREROUTING -p tcp --dport 30000:40000 -m addrtype --dst-type LOCAL -j DNAT --to-destination 198.51.100.99';
  const input = `*filter\n${filter}\nCOMMIT\n*nat\n${nat}\nCOMMIT\n`;
  await host.check(['iptables-restore', '--wait'], { input });
}
