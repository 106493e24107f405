/** The services of a row, and their servers. */
import type { LabHost } from '../lab/host.ts';
import { runKubeProxy, type ProxiedService } from '../lab/kube-proxy.ts';
import { realServerObject, virtualServiceObject } from '../support/objects.ts';
import { sourceRanges } from './router.ts';
import type { Site, SiteObject } from './site.ts';
import { echoPort } from './streams.ts';
import { methods, type Method, type Row } from './table.ts';

export interface Service {
  readonly name: string;
  readonly method: Method;
  readonly vips: readonly string[];
}

/** Here a server tells its name and the client's address. It is the last port of a range. */
export const greetingPort = 82;

/** The servers' network has room for the header of a tunnel. */
export const serversMtu = 1540;

export const forwardings: Record<Method, object> = {
  NAT: { method: 'NAT', sourceNAT: false },
  SNAT: { method: 'NAT', sourceNAT: true },
  DR: { method: 'DR' },
  TUN: { method: 'TUN' },
  Local: { method: 'DR', deliverTo: 'Node' },
};

export const protocolsOf = (row: Row) => row.protocols.split('+') as ('TCP' | 'UDP')[];

function inFamilies(row: Row, ips: readonly string[]): string[] {
  return ips.filter((ip) => row.families.includes(ip.includes(':') ? 'IPv6' : 'IPv4'));
}

function serviceOf(
  row: Row,
  method: Method,
  name = method.toLowerCase(),
  index = methods.indexOf(method),
): Service {
  const prefixes =
    row.announcement === 'BGP' ? ['203.0.113.1', '2001:db8:f::1'] : ['192.0.2.15', '2001:db8:c::100'];
  return { name, method, vips: inFamilies(row, prefixes).map((prefix) => `${prefix}${index}`) };
}

export function servicesOf(row: Row): Service[] {
  return methods.filter((method) => row[method]).map((method) => serviceOf(row, method));
}

/** The service that comes or goes. If possible, it needs something of the host that no other service does. */
export function otherServiceOf(row: Row): Service {
  const method = (['SNAT', 'DR', 'TUN'] as const).find((one) => !row[one]) ?? 'SNAT';
  return serviceOf(row, method, 'other', methods.length);
}

export function objectsOf({ network }: Site, row: Row, { name, method, vips }: Service): SiteObject[] {
  const numbers = row.portRange ? { port: 80, endPort: greetingPort } : { port: greetingPort };
  const servers =
    method === 'Local'
      ? { podSelector: { matchLabels: { app: 'web' } } }
      : { addresses: network.realServers.flatMap(({ rip4, rip6 }) => inFamilies(row, [rip4, rip6])) };
  return [
    virtualServiceObject(name, {
      addresses: vips.map((ip) => ({ ip })),
      ports: [
        { name: 'echo', port: echoPort },
        ...protocolsOf(row).map((protocol) => ({ name: protocol.toLowerCase(), protocol, ...numbers })),
      ],
      forwarding: forwardings[method],
      scheduler: row.scheduler,
      healthCheck: { tcp: {}, port: greetingPort, intervalSeconds: 5 },
      drain: { timeoutSeconds: 1 },
      ...(row.scheduler === 'mh' && !row.persistence && { schedulerFlags: ['mh-port'] }),
      ...(row.persistence && { persistence: {} }),
      ...(row.portRange && { portGrouping: 'Together' }),
      ...(row.sourceRanges && { sourceRanges: inFamilies(row, sourceRanges) }),
    }),
    realServerObject(name, { virtualServiceRef: { name }, ...servers }),
  ];
}

/** What kube-proxy knows: a Service with a node port, which has the VIPs of `Local`. */
export function proxiedServicesOf(row: Row): ProxiedService[] {
  const endpoints = [1, 2].flatMap((node) => [`10.244.${node}.2`, `fd00:10:244:${node}::2`]);
  const addresses = row.Local ? serviceOf(row, 'Local').vips : [];
  return protocolsOf(row).flatMap((protocol) =>
    [echoPort, greetingPort].map((port) => {
      const ports = { protocol, port, endpointPort: port, nodePort: 30_000 + port };
      return { name: `${protocol}${port}`, policy: 'Local', addresses, endpoints, ...ports };
    }),
  );
}

export async function startServers(site: Site, row: Row, pods: readonly LabHost[]): Promise<void> {
  const { network, sockets } = site;
  const directVips = [...servicesOf(row), otherServiceOf(row)]
    .filter(({ method }) => method === 'DR' || method === 'TUN')
    .flatMap(({ vips }) => vips);
  for (const server of network.realServers) {
    await site.wire(`set ${server.name}-eth0 mtu ${serversMtu}`);
    await server.ip([`link set eth0 mtu ${serversMtu}`]);
    await server.prepareForTunnel(directVips);
    for (const address of directVips) await sockets.serve(server, 'UDP', greetingPort, { address });
    if (row.Local) await runKubeProxy(server, proxiedServicesOf(row));
  }
  const hosts = [...network.realServers, ...pods];
  await site.serveEcho(hosts);
  for (const host of hosts)
    for (const protocol of protocolsOf(row)) await sockets.serve(host, protocol, greetingPort);
}
