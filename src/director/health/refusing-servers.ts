/**
 * Lets a client pass over a NAT server whose port is closed. If the server's reset is dropped, the client repeats its
 * SYN after a second, and IPVS schedules it anew, provided that the server has weight 0 and `expire_nodest_conn` is 1.
 *
 * A server is taken out only if it refuses the director's own connection, and another server of its service accepts one.
 * A reset proves nothing, because anybody can cause or forge it.
 */
import { inParts, isLvsError, type Caches, type IpAddress, type Timers } from '#base';
import type { Target } from '#health/pure';
import { hasTrait } from '#host-network';
import { formatRealServerKey, formatVirtualServiceKey, type RealServerKey } from '#ipvs';
import {
  isNatServer,
  mayAvoidRefusing,
  takeOutRefusing,
  type DesiredState,
  type DesiredVirtualService,
  type WithoutRefusing,
} from '#plan';
import type { HostState } from '../host/host-state.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import { ClosedPorts, mostAtOnce, type ClosedPortsOptions, type Reply } from './closed-ports.ts';

export interface RefusingServersOptions extends Pick<ClosedPortsOptions, 'nowMs' | 'connect'> {
  readonly timers: Timers;
  readonly host: {
    readonly state: Pick<HostState, 'addresses' | 'packetRules'>;
    readonly traffic: Pick<HostTraffic, 'observeRealServerStats'>;
  };
  readonly onChange: () => void;
}

/**
 * The verdict on a server's resets holds for this long. It ends before a client repeats its SYN, so a client that IPVS
 * does not schedule, or cannot move, gets its second refusal.
 */
const verdictMs = 800;
/** Some clients repeat their SYN only after three seconds. */
const repeatMs = 4000;
const serversProbedAtOnce = 8;

/** Tells for each reset whether all clients that may have caused it can move. Undefined if none can. */
type Verdict = (() => boolean) | undefined;

export class RefusingServers {
  readonly #options: RefusingServersOptions;
  /** Before any server was taken out. */
  #desired: DesiredState | undefined;
  readonly #closedPorts: ClosedPorts;
  readonly #verdicts = new Map<string, Promise<Verdict>>();
  #cancelRepeat: (() => void) | undefined;
  readonly #cancels = new Set<() => void>();
  #isClosed = false;

  constructor(options: RefusingServersOptions) {
    this.#options = options;
    this.#closedPorts = new ClosedPorts({
      ...options,
      after: (delayMs, act) => this.#after(delayMs, act),
      isNeeded: (server) => {
        const desired = this.#desired;
        return (
          desired !== undefined && listServices(server, desired).some((one) => mayAvoidRefusing(one, desired))
        );
      },
      onChange: (name, refusal) => {
        if (refusal === undefined) this.#verdicts.delete(name);
        if (!this.#isClosed) options.onChange();
      },
    });
  }

  /** @param desired with the results of health checks applied */
  apply(desired: DesiredState, caches: Caches): WithoutRefusing {
    this.#desired = desired;
    const hasHiddenRefusals = this.#cancelRepeat !== undefined;
    return takeOutRefusing(
      desired,
      { refusals: this.#closedPorts.refusals, hasDroppedResets: hasHiddenRefusals },
      caches,
    );
  }

  /** @param source of a reset that answers a SYN. For a server on this host, IPVS has already put the VIP there. */
  async mayHide(source: Target): Promise<boolean> {
    const name = formatRealServerKey({ rip: source.ip, port: source.port });
    if (!this.#verdicts.has(name) && this.#verdicts.size < mostAtOnce) {
      const verdict = this.#judge(source);
      this.#verdicts.set(name, verdict);
      this.#after(verdictMs, () => this.#verdicts.get(name) === verdict && this.#verdicts.delete(name));
    }
    try {
      return (await this.#verdicts.get(name))?.() ?? false;
    } catch (error) {
      // If the kernel cannot be read, the next reconcile reports that.
      if (isLvsError(error)) return false;
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#cancels) stop();
  }

  async #judge({ ip, port }: Target): Promise<Verdict> {
    const { host, onChange } = this.#options;
    const { addresses, packetRules } = host.state;
    const isOwnAddress = (address: IpAddress): boolean => addresses.some((one) => one.ip === address);
    const desired = this.#desired;
    if (desired === undefined) return undefined;
    const own = desired.services.get(
      formatVirtualServiceKey({ kind: 'address', protocol: 'TCP', vip: ip, port }),
    );
    const server = own ? listWeighted(own).find(({ rip }) => isOwnAddress(rip)) : { rip: ip, port };
    if (server === undefined) return undefined;
    const services = own ? [own] : listServices(server, desired);
    const takingOut = this.#takeOutIfClosed(
      server,
      services.filter((one) => mayAvoidRefusing(one, desired)),
    );
    // A reset does not name its service. It can belong to any that has a connection, because IPVS counts a handshake
    // as active (tcp_state_active), and as inactive once it has seen the reset.
    const isIdle = ({ key }: DesiredVirtualService): boolean =>
      nameServer(server).every((name) => {
        const counts = host.traffic.observeRealServerStats(key).get(name)?.connections;
        return counts === undefined || counts.active + counts.inactive === 0;
      });
    const isSafe =
      services.every((one) => mayAvoidRefusing(one, desired) || isIdle(one)) &&
      services.some(({ key }) => key.kind === 'address' && isOwnAddress(key.vip)) &&
      packetRules !== undefined &&
      !hasTrait(packetRules, 'ftp');
    const movable = isSafe ? await takingOut : [];
    if (movable.length === 0) return undefined;
    this.#cancelRepeat?.();
    this.#cancelRepeat = this.#after(verdictMs + repeatMs, () => {
      this.#cancelRepeat = undefined;
      onChange();
    });
    onChange();
    return () => services.every((one) => (movable.includes(one) && this.#hasOpenServer(one)) || isIdle(one));
  }

  /** Tests the present servers, because an edit or a failure may have taken the others since the verdict. */
  #hasOpenServer({ key }: DesiredVirtualService): boolean {
    const service = this.#desired?.services.get(formatVirtualServiceKey(key));
    return service !== undefined && !listWeighted(service).every(this.#closedPorts.has);
  }

  /** @returns the services that have just lost the server, and have one that works */
  async #takeOutIfClosed(
    server: RealServerKey,
    services: readonly DesiredVirtualService[],
  ): Promise<readonly DesiredVirtualService[]> {
    const closedPorts = this.#closedPorts;
    // A server that has long been out is probed only for services whose servers are all out, because only they use it.
    const affected = closedPorts.hasBeenClosedFor(server, verdictMs)
      ? services.filter((one) => listWeighted(one).every(closedPorts.has))
      : services;
    if (affected.length === 0 || (await closedPorts.probe(server)) !== 'Refused') return [];
    const found = await Promise.all(affected.map((service) => this.#probeOthers(service, server)));
    return affected.filter((_, index) => found[index] === true && closedPorts.has(server));
  }

  /** @returns whether a server accepts connections. If one does, all that have refused are taken out. */
  async #probeOthers(service: DesiredVirtualService, refusing: RealServerKey): Promise<boolean> {
    const closedPorts = this.#closedPorts;
    const { has: isOut } = closedPorts;
    const servers = listWeighted(service).toSorted((a, b) => Number(isOut(a)) - Number(isOut(b)));
    const replies = new Map<RealServerKey, Promise<Reply>>();
    let isFound = false;
    for (const part of inParts(servers, serversProbedAtOnce)) {
      for (const one of part) replies.set(one, closedPorts.probe(one));
      isFound = await isAnyAccepted([...replies.values()]);
      if (isFound) break;
    }
    // If none accepts, the server is still marked where others are out. Once all are, all get clients again, so that one
    // that rejects only the director can serve.
    if (!isFound && !servers.some(isOut)) return false;
    closedPorts.add(refusing, { hasRefusedClient: true });
    for (const [server, reply] of replies)
      void reply.then((is) => is === 'Refused' && closedPorts.add(server, { hasRefusedClient: false }));
    return isFound;
  }

  #after(delayMs: number, act: () => void): () => void {
    const cancel = (): void => void (this.#cancels.delete(stop) && stop());
    const stop = this.#options.timers.after(delayMs, () => this.#cancels.delete(stop) && act());
    this.#cancels.add(stop);
    if (this.#isClosed) cancel();
    return cancel;
  }
}

/** A server of a firewall mark has port 0. */
const nameServer = (server: RealServerKey): readonly string[] =>
  [server, { ...server, port: 0 }].map(formatRealServerKey);

/** Lists the services that can send clients to a port of a server. */
function listServices(server: RealServerKey, { services }: DesiredState): readonly DesiredVirtualService[] {
  const names = nameServer(server);
  return [...services.values()].filter(
    ({ key, realServers }) =>
      (key.kind === 'mark' || key.protocol === 'TCP') &&
      names.some((name) => realServers.get(name)?.config.forwarding === 'NAT'),
  );
}

function listWeighted({ realServers }: DesiredVirtualService): readonly RealServerKey[] {
  return [...realServers.values()].flatMap((one) =>
    one.config.weight > 0 && isNatServer(one) ? one.key : [],
  );
}

/** It does not wait for silent servers once one has accepted. */
function isAnyAccepted(replies: readonly Promise<Reply>[]): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const seen = replies.map((reply) => reply.then((is) => is === 'Accepted' && resolve(true)));
  void Promise.all(seen).then(() => resolve(false));
  return promise;
}
