/** Follows packets from the holder of a VIP through its rules and its table to a server. */
import { isInCidr } from '#base';
import { rulesOfVip } from '#host-network';
import { formatVirtualServiceKey } from '#ipvs';
import { clock } from './clock.ts';
import type { Entry } from './ipvs.ts';
import type { Machine } from './machine.ts';
import type { Site } from './site.ts';
import { conditionOf, ports, reaches, type PortName } from './world.ts';

/** Stands for the sorry server on the VIP itself. */
export const ownPage = 0;

export interface Target {
  readonly vip: string;
  readonly port: PortName;
}

/** Where a new client can end. */
export interface Outcome {
  /** Undefined if the director refuses the client. */
  readonly machine?: number;
  /** Why the client gets no response. */
  readonly failure?: string;
  readonly connect?: () => Connection;
  /** Shows the server's reset to the director that it passes. @returns whether the client can try another server */
  readonly refuse?: () => Promise<boolean | undefined>;
}

export interface Connection extends Target {
  readonly machine: number;
  /** The directors on its way, each with its entry. */
  readonly hops: readonly { readonly host: Machine; readonly entry: Entry }[];
}

const covers =
  ({ vip, port: name }: Target) =>
  (span) =>
    span.vip === vip &&
    span.protocol === ports[name].protocol &&
    span.port <= ports[name].port &&
    ports[name].port <= span.endPort;

const kernelServiceOf = ({ vip, port }: Target, mark: number | undefined): string =>
  formatVirtualServiceKey(
    mark === undefined
      ? { kind: 'address', vip, protocol: ports[port].protocol, port: ports[port].port }
      : { kind: 'mark', family: 'IPv4', mark },
  );

export const findKernelService = (host: Machine, target: Target): string =>
  kernelServiceOf(target, rulesOfVip(host.rules, target.vip).claims.find(covers(target))?.mark);

/**
 * Lists the machines to which a director would send a new client, whether or not they work. A VIP without any rules
 * rejects nobody.
 * @param source undefined for a client within every source range
 */
export function listScheduled(site: Site, host: Machine, target: Target, source?: string): readonly number[] {
  const rules = rulesOfVip(host.rules, target.vip);
  const claim = rules.claims.find(covers(target));
  if (claim === undefined && rules.vips.length > 0) return [];
  const ranges = source === undefined ? [] : (claim?.sourceRanges ?? []);
  if (ranges.length > 0 && !ranges.some((range) => isInCidr(source, range))) return [];
  return host.ipvs.schedule(kernelServiceOf(target, claim?.mark)).flatMap((server) => {
    if (server === undefined) return [];
    return server.key.rip === target.vip ? ownPage : site.machineOf(server.key.rip);
  });
}

/** Whether a director has an address, a rule or a kernel service of a VIP. A server's own address on `lo` is not its. */
export const hasTraceOf = ({ addresses, rules, ipvs }: Machine, vip: string): boolean =>
  addresses.some(({ ip, device }) => ip === vip && device !== 'lo') ||
  rulesOfVip(rules, vip).claims.length > 0 ||
  ipvs.services.values().some(({ key }) => key.vip === vip);

/** Lists all that can happen to a new client, since any server with a weight can get one. */
export function tryNewClient(site: Site, host: Machine, target: Target, path = []): readonly Outcome[] {
  const { vip, port } = target;
  if (path.some((hop) => hop.host === host)) return [{ failure: 'packets loop between the directors' }];
  const claim = host.rules && rulesOfVip(host.rules, vip).claims.find(covers(target));
  if (claim === undefined) return [{ failure: `the rules of n${host.number} close the port` }];
  const service = kernelServiceOf(target, claim.mark);
  return host.ipvs.schedule(service).flatMap((server) => {
    if (server === undefined) return { failure: `IPVS of n${host.number} has no server` };
    const hops = [...path, { host, service, server }];
    const { machine, failure, next } = forward(site, host, target, server, server.config.forwarding);
    if (next !== undefined && failure === undefined) return tryNewClient(site, next, target, hops);
    const connect = () => ({
      ...target,
      machine,
      hops: hops.map((hop) => ({
        host: hop.host,
        entry: hop.host.ipvs.connect(hop.service, hop.server, ports[port].protocol),
      })),
    });
    const isRefused = !failure && failureOfServer(site, machine) && ports[port].protocol === 'TCP';
    const refuse = () => refuseClient(site, host, target, { service, server });
    return {
      machine,
      failure: failure ?? failureOfServer(site, machine),
      connect,
      ...(isRefused && server.config.forwarding === 'NAT' && { refuse }),
    };
  });
}

/** @returns undefined if the client gets the reset */
async function refuseClient(site: Site, host: Machine, { vip, port }: Target, { service, server }) {
  const { rip } = server.key;
  const serverPort = server.key.port || ports[port].port;
  const isOwn = host.has(rip);
  const isQueued = rulesOfVip(host.rules, rip.replace(/\d+$/, '0')).refusals.some(
    (span) => span.port <= serverPort && serverPort <= span.endPort,
  );
  const source = isOwn ? { ip: vip, port: ports[port].port } : { ip: rip, port: serverPort };
  const { process } = site.nodes.get(host.number);
  if (!isOwn && !isQueued) return undefined;
  // IPVS counts a handshake as active.
  const handshake = { protocol: 'TCP' };
  server.entries.push(handshake);
  const hadOthers = host.ipvs.schedule(service).some((one) => one !== server);
  const isHidden = await process?.health.canDropReset(source);
  server.entries = server.entries.filter((one) => one !== handshake);
  if (!isHidden) return undefined;
  await new Promise((resolve) => clock.after(50, resolve));
  const isRunning = site.nodes.get(host.number)?.process === process;
  // If an edit has just removed all other servers, the repeated SYN gets the refusal.
  const isAlone = hadOthers && host.ipvs.schedule(service).every((one) => one === server);
  return !isRunning || isAlone || (host.ipvs.expiresEntries && server.config.weight === 0);
}

function forward(site: Site, host: Machine, target: Target, server, method: string) {
  const { rip } = server.key;
  if (rip === target.vip) return { machine: ownPage };
  const machine = site.machineOf(rip);
  const isPath = rip.startsWith('169.254.');
  if (machine === host.number && !isPath) return { machine };
  if (!host.ipvs.route(server, method)) {
    host.lookFor(target.vip);
    host.misrouted.add(target.vip);
    return { machine, failure: 'the cached route has no next hop' };
  }
  if (!reaches(site.world, host.number, machine)) return { machine, failure: 'the server is silent' };
  if (rip.startsWith('10.') && !rulesOfVip(host.rules, target.vip).sourceNat.some(covers(target)))
    return { machine, failure: 'the pod responds past the director, because SNAT is missing' };
  const next = method === 'NAT' || isPath ? undefined : site.nodes.get(machine)?.machine;
  return { machine, next, failure: next?.has(target.vip) === false ? 'the server lacks the VIP' : undefined };
}

const failureOfServer = ({ world }: Site, machine: number) =>
  conditionOf(world, machine) === 'Closed' ? 'the server refuses' : undefined;

/** Sends a packet of an open connection. @returns why it does not arrive */
export function send(site: Site, connection: Connection): string | undefined {
  for (const { host, entry } of connection.hops) {
    if (!host.ipvs.use(entry)) return `n${host.number} has deleted its server`;
    const { failure } = forward(site, host, connection, entry.server, entry.method);
    if (failure !== undefined) return failure;
  }
  const [{ host, entry }] = connection.hops;
  if (!rulesOfVip(host.rules, connection.vip).claims.some(covers(connection)))
    return 'the rules close the port';
  // With this sysctl, the SYN of a data connection leaves the entry that ip_vs_ftp has prepared for it.
  if (connection.port === 'ftp' && host.ipvs.expiresEntries && entry.server.config.weight === 0)
    return 'its transfer is refused';
  return failureOfServer(site, connection.machine);
}

export function close({ hops }: Connection): void {
  for (const { entry } of hops) entry.closedMs ??= clock.nowMs;
}
