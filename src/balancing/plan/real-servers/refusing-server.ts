import { hasFixedShares } from '#api';
import { formatRealServerKey, type RealServerConfig } from '#ipvs/pure';
import type { ObjectProblem } from '../types.ts';
import { servedPorts, RealServerBuilder, type JoinContext, type RealServerEntry } from './server-maker.ts';

/**
 * A RealServer with `refuse` has no servers: it makes the director refuse a share of the clients. They are sent to this
 * port, on which no process of a director listens (tcpmux, which is obsolete).
 */
const refusingPort = 1;

/**
 * Rejects `refuse` under a scheduler that counts connections. A refusing server has none, so it would get nearly all
 * clients.
 */
export function validateRefusingServer({ owner, virtualService }: JoinContext): ObjectProblem | undefined {
  const { scheduler } = virtualService.resource.spec;
  if (hasFixedShares(scheduler)) return undefined;
  const message =
    `Scheduler ${scheduler} prefers the fewest connections, and a refusing server has none: ` +
    'nearly all clients would be refused. Use wrr.';
  return { object: owner, path: ['spec', 'refuse'], reason: 'SchedulerNotSupported', message };
}

/**
 * Sends the refused share of clients to the VIP itself, on a port without a listener. The host replies at once with a
 * reset or an ICMP error, and IPVS translates the reply. DR or TUN would need the virtual port, on which a process of
 * the host may listen.
 */
export function refusingEntries(context: JoinContext): readonly RealServerEntry[] {
  const ports = servedPorts(context);
  const servers = new RealServerBuilder(context);
  return context.virtualService.services
    .filter((service) => ports.some((port) => service.ports.includes(port)))
    .map((service) => {
      const { vip } = service;
      const key = { rip: vip, port: refusingPort };
      const server = servers.make(key, { address: vip, phase: 'Serving' }, { port: refusingPort, vip });
      const config: RealServerConfig = { ...server.config, forwarding: 'NAT', tunnel: undefined };
      return {
        service,
        key: formatRealServerKey(key),
        realServer: { ...server, config, check: undefined, refuses: true },
        sliceName: '',
      };
    });
}
