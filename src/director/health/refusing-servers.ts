/**
 * Moves a client to another server when its NAT server has a closed port. The director drops the server's TCP reset, so
 * the client repeats its SYN after a second. IPVS then schedules the SYN anew, provided that the server has weight 0
 * and `expire_nodest_conn` is 1.
 *
 * A server is taken out, which means set to weight 0, only if it refuses the director's own connection, and another
 * server of its service accepts one or is already out. A reset alone proves nothing, because anybody can cause or forge it.
 */
import { splitIntoChunks, isLvsError, type Caches, type IpAddress, type Timers } from '#base';
import type { Target } from '#health/pure';
import { hasTrait } from '#host-network';
import { formatRealServerKey, formatVirtualServiceKey, type RealServerKey } from '#ipvs';
import {
  isNatServer,
  canTakeOutRefusing,
  takeOutRefusingServers,
  type DesiredState,
  type DesiredVirtualService,
  type RefusalResult,
} from '#plan';
import type { HostState } from '../host/host-state.ts';
import type { HostTraffic } from '../host/host-traffic.ts';
import { ClosedPorts, maxProbedPorts, type ClosedPortsOptions, type PortReply } from './closed-ports.ts';

export interface RefusingServersOptions extends Pick<ClosedPortsOptions, 'nowMs' | 'connect'> {
  readonly timers: Timers;
  readonly host: {
    readonly state: Pick<HostState, 'addresses' | 'packetRules'>;
    readonly traffic: Pick<HostTraffic, 'observeRealServerStats'>;
  };
  readonly onChange: () => void;
}

/**
 * The decision whether to drop a server's resets is cached for this long. It expires before a client repeats its SYN.
 * So if IPVS sends the repeated SYN to the same server, the second reset reaches the client.
 */
const decisionMs = 800;
/** How long to expect a repeated SYN after a dropped reset. Some clients repeat it only after three seconds. */
const synRetryMs = 4000;
const serversProbedAtOnce = 8;

/**
 * The decision about the resets of one server. The function is called for each reset, and returns whether every client
 * that the reset may be for can move to another server. Undefined means that no reset is dropped.
 */
type DropDecision = (() => boolean) | undefined;

export class RefusingServers {
  readonly #options: RefusingServersOptions;
  /** The desired state of the last `apply`, before any server was taken out. */
  #desired: DesiredState | undefined;
  readonly #closedPorts: ClosedPorts;
  readonly #decisions = new Map<string, Promise<DropDecision>>();
  /**
   * Set while a client whose reset was dropped may still repeat its SYN. Calling it cancels the timer for that wait.
   */
  #cancelRetryWait: (() => void) | undefined;
  readonly #timerCancellers = new Set<() => void>();
  #isClosed = false;

  constructor(options: RefusingServersOptions) {
    this.#options = options;
    this.#closedPorts = new ClosedPorts({
      ...options,
      after: (delayMs, callback) => this.#after(delayMs, callback),
      // A closed port matters as long as its server is in a service that may take it out.
      isNeeded: (server) => {
        const desired = this.#desired;
        return (
          desired !== undefined &&
          listServices(server, desired).some((service) => canTakeOutRefusing(service, desired))
        );
      },
      onChange: (name, refusal) => {
        if (refusal === undefined) this.#decisions.delete(name);
        if (!this.#isClosed) options.onChange();
      },
    });
  }

  /**
   * Returns the desired state with weight 0 for the servers whose port is closed.
   * @param desired with the results of health checks applied
   */
  apply(desired: DesiredState, caches: Caches): RefusalResult {
    this.#desired = desired;
    const hasDroppedResets = this.#cancelRetryWait !== undefined;
    return takeOutRefusingServers(
      desired,
      { refusals: this.#closedPorts.refusals, hasDroppedResets },
      caches,
    );
  }

  /**
   * Decides whether a TCP reset that replies to a SYN may be dropped.
   * @param source the reset's source address. For a server on this host, IPVS has already replaced it with the VIP.
   */
  async canDropReset(source: Target): Promise<boolean> {
    const name = formatRealServerKey({ rip: source.ip, port: source.port });
    if (!this.#decisions.has(name) && this.#decisions.size < maxProbedPorts) {
      const decision = this.#decide(source);
      this.#decisions.set(name, decision);
      this.#after(decisionMs, () => this.#decisions.get(name) === decision && this.#decisions.delete(name));
    }
    try {
      return (await this.#decisions.get(name))?.() ?? false;
    } catch (error) {
      // If the kernel cannot be read, the next reconcile reports that.
      if (isLvsError(error)) return false;
      throw error;
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const cancelTimer of this.#timerCancellers) cancelTimer();
  }

  /** Probes the server that has sent a reset, takes it out if its port is closed, and decides about its resets. */
  async #decide({ ip, port }: Target): Promise<DropDecision> {
    const { host, onChange } = this.#options;
    const { addresses, packetRules } = host.state;
    const isOwnAddress = (address: IpAddress): boolean =>
      addresses.some((hostAddress) => hostAddress.ip === address);
    const desired = this.#desired;
    if (desired === undefined) return undefined;
    // If the source is the VIP and port of a service, the reset comes from that service's server on this host.
    const serviceAtSource = desired.services.get(
      formatVirtualServiceKey({ kind: 'address', protocol: 'TCP', vip: ip, port }),
    );
    const server = serviceAtSource
      ? listWeightedNatServers(serviceAtSource).find(({ rip }) => isOwnAddress(rip))
      : { rip: ip, port };
    if (server === undefined) return undefined;
    const services = serviceAtSource ? [serviceAtSource] : listServices(server, desired);
    const takingOut = this.#takeOutIfClosed(
      server,
      services.filter((service) => canTakeOutRefusing(service, desired)),
    );
    // A reset does not show which service it belongs to. It may be any service that has a connection to the server,
    // active or inactive: IPVS counts a handshake as active (tcp_state_active), and as inactive once it has seen the
    // reset.
    const isIdle = ({ key }: DesiredVirtualService): boolean =>
      listServerKeys(server).every((name) => {
        const counts = host.traffic.observeRealServerStats(key).get(name)?.connections;
        return counts === undefined || counts.active + counts.inactive === 0;
      });
    // Resets are dropped only if every service with connections to the server may take it out, and this host holds one
    // of the VIPs. If a service on this host has FTP (`ip_vs_ftp`), `expire_nodest_conn` stays 0, so a repeated SYN
    // would get the same server.
    const isSafeToDrop =
      services.every((service) => canTakeOutRefusing(service, desired) || isIdle(service)) &&
      services.some(({ key }) => key.kind === 'address' && isOwnAddress(key.vip)) &&
      packetRules !== undefined &&
      !hasTrait(packetRules, 'ftp');
    const movableServices = isSafeToDrop ? await takingOut : [];
    if (movableServices.length === 0) return undefined;
    this.#cancelRetryWait?.();
    this.#cancelRetryWait = this.#after(decisionMs + synRetryMs, () => {
      this.#cancelRetryWait = undefined;
      onChange();
    });
    onChange();
    return () =>
      services.every(
        (service) => (movableServices.includes(service) && this.#hasOpenServer(service)) || isIdle(service),
      );
  }

  /**
   * Whether the service has a server whose port is not known to be closed. It reads the latest desired state, because
   * an edit or a failed check may have removed the other servers since the decision was cached.
   */
  #hasOpenServer({ key }: DesiredVirtualService): boolean {
    const service = this.#desired?.services.get(formatVirtualServiceKey(key));
    return service !== undefined && !listWeightedNatServers(service).every(this.#closedPorts.isClosed);
  }

  /**
   * Probes the server, and takes it out if it refuses the connection.
   * @returns the services that have just lost this server, and have another one that accepts connections
   */
  async #takeOutIfClosed(
    server: RealServerKey,
    services: readonly DesiredVirtualService[],
  ): Promise<readonly DesiredVirtualService[]> {
    const closedPorts = this.#closedPorts;
    // A server that has been out for a while gets clients only from a service whose servers are all out. Only such
    // services can have caused the reset, so the others are skipped.
    const affected = closedPorts.hasBeenClosedFor(server, decisionMs)
      ? services.filter((service) => listWeightedNatServers(service).every(closedPorts.isClosed))
      : services;
    if (affected.length === 0 || (await closedPorts.probe(server)) !== 'Refused') return [];
    const hasAlternative = await Promise.all(affected.map((service) => this.#probeOthers(service, server)));
    return affected.filter((_, index) => hasAlternative[index] === true && closedPorts.isClosed(server));
  }

  /**
   * Probes the servers of a service until one accepts a connection. If one does, all that have refused are taken out.
   * @returns whether a server has accepted
   */
  async #probeOthers(service: DesiredVirtualService, refusingServer: RealServerKey): Promise<boolean> {
    const closedPorts = this.#closedPorts;
    const { isClosed: isOut } = closedPorts;
    const servers = listWeightedNatServers(service).toSorted((a, b) => Number(isOut(a)) - Number(isOut(b)));
    const replies = new Map<RealServerKey, Promise<PortReply>>();
    let hasAccepted = false;
    for (const batch of splitIntoChunks(servers, serversProbedAtOnce)) {
      for (const server of batch) replies.set(server, closedPorts.probe(server));
      hasAccepted = await isAnyAccepted([...replies.values()]);
      if (hasAccepted) break;
    }
    // If no server accepts, the refusing ones are still marked as closed, provided that one server is already out. Once
    // all servers are marked, they all get clients again. This helps if a server refuses the director's probes but
    // accepts clients.
    if (!hasAccepted && !servers.some(isOut)) return false;
    closedPorts.add(refusingServer, { hasRefusedClient: true });
    for (const [server, reply] of replies)
      void reply.then(
        (result) => result === 'Refused' && closedPorts.add(server, { hasRefusedClient: false }),
      );
    return hasAccepted;
  }

  #after(delayMs: number, callback: () => void): () => void {
    const cancel = (): void => {
      if (this.#timerCancellers.delete(cancelTimer)) cancelTimer();
    };
    const cancelTimer = this.#options.timers.after(
      delayMs,
      () => this.#timerCancellers.delete(cancelTimer) && callback(),
    );
    this.#timerCancellers.add(cancelTimer);
    if (this.#isClosed) cancel();
    return cancel;
  }
}

/** Lists the keys that a server can have in a service. In a service with a firewall mark, its port is 0. */
const listServerKeys = (server: RealServerKey): readonly string[] =>
  [server, { ...server, port: 0 }].map(formatRealServerKey);

/** Lists the services that can send clients to a port of a server. */
function listServices(server: RealServerKey, { services }: DesiredState): readonly DesiredVirtualService[] {
  const names = listServerKeys(server);
  return [...services.values()].filter(
    ({ key, realServers }) =>
      (key.kind === 'mark' || key.protocol === 'TCP') &&
      names.some((name) => realServers.get(name)?.config.forwarding === 'NAT'),
  );
}

function listWeightedNatServers({ realServers }: DesiredVirtualService): readonly RealServerKey[] {
  return [...realServers.values()].flatMap((server) =>
    server.config.weight > 0 && isNatServer(server) ? server.key : [],
  );
}

/** Resolves as soon as one probe is accepted, without waiting for the servers that do not reply. */
function isAnyAccepted(replies: readonly Promise<PortReply>[]): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const checks = replies.map((reply) => reply.then((result) => result === 'Accepted' && resolve(true)));
  void Promise.all(checks).then(() => resolve(false));
  return promise;
}
