/**
 * Lets a client pass over a NAT server whose port is closed. If the server's reset is dropped, the client repeats its
 * SYN after a second, and IPVS schedules it anew, provided that the server has weight 0 and `expire_nodest_conn` is 1.
 *
 * Anybody can cause or forge a reset, so it only starts a trial. A server is taken out if it refuses the director's own
 * connection, and another server of its service accepts one.
 */
import { inParts, isLvsError, withEdits, type Caches, type IpAddress, type Timers } from '#base';
import type { ProbeOutcome, Target } from '#health/pure';
import { hasTrait } from '#host-network';
import { formatRealServerKey, formatVirtualServiceKey, type RealServerKey } from '#ipvs';
import {
  isNatServer,
  mayTakeOut,
  takeOutRefusing,
  type DesiredState,
  type DesiredVirtualService,
  type Refusal,
  type WithoutRefusing,
} from '#plan';
import type { HostState } from '../host/host-state.ts';
import type { HostTraffic } from '../host/host-traffic.ts';

export interface RefusingServersOptions {
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** Opens and closes one TCP connection. */
  readonly connect: (target: Target, timeoutMs: number) => Promise<ProbeOutcome>;
  readonly host: {
    readonly state: Pick<HostState, 'addresses' | 'packetRules'>;
    readonly traffic: Pick<HostTraffic, 'observeRealServerStats'>;
  };
  readonly onChange: () => void;
}

type Reply = 'Accepted' | 'Refused' | 'None';

const probeMs = 1000;
/**
 * The result of a trial holds for this long. It ends before a client repeats its SYN, so a client that IPVS does not
 * schedule, or cannot move, gets its second refusal.
 */
const trialMs = 800;
/** Some clients repeat their SYN only after three seconds. */
const repeatMs = 4000;
/** As for the faults that traffic shows. */
const lastingMs = 9000;
const witnessesAtOnce = 8;
/** Trials share a failed probe for this long. */
const sharedMs = 200;
/** The limit of trials, of their probes, and of servers that are out. Beyond it, refusals pass. */
const mostAtOnce = 200;

export class RefusingServers {
  readonly #options: RefusingServersOptions;
  /** Before any server was taken out. */
  #desired: DesiredState | undefined;
  #refusals: ReadonlyMap<string, Refusal> = new Map();
  readonly #out = new Map<string, { readonly sinceMs: number }>();
  readonly #trials = new Map<string, Promise<boolean>>();
  /** The probes that are under way, or have lately failed. */
  readonly #probes = new Map<string, Promise<Reply>>();
  #cancelRepeat: (() => void) | undefined;
  readonly #cancels = new Set<() => void>();
  #isClosed = false;

  constructor(options: RefusingServersOptions) {
    this.#options = options;
  }

  /** @param desired with the results of health checks applied */
  apply(desired: DesiredState, caches: Caches): WithoutRefusing {
    this.#desired = desired;
    const hasHiddenRefusals = this.#cancelRepeat !== undefined;
    return takeOutRefusing(desired, { refusals: this.#refusals, hasHiddenRefusals }, caches);
  }

  /** @param source of a reset that answers a SYN. For a server on this host, IPVS has already put the VIP there. */
  mayHide(source: Target): Promise<boolean> {
    const name = formatRealServerKey({ rip: source.ip, port: source.port });
    const known = this.#trials.get(name);
    if (known !== undefined || this.#trials.size >= mostAtOnce) return known ?? Promise.resolve(false);
    // If the kernel cannot be read, the next reconcile reports that.
    const trial = this.#tryAll(source).catch((error: unknown) =>
      isLvsError(error) ? false : Promise.reject(error),
    );
    this.#trials.set(name, trial);
    this.#after(trialMs, () => this.#trials.get(name) === trial && this.#trials.delete(name));
    return trial;
  }

  close(): void {
    this.#isClosed = true;
    for (const stop of this.#cancels) stop();
  }

  async #tryAll({ ip, port }: Target): Promise<boolean> {
    const { host, onChange } = this.#options;
    const { addresses, packetRules } = host.state;
    const isOwnAddress = (address: IpAddress): boolean => addresses.some((one) => one.ip === address);
    const desired = this.#desired;
    if (desired === undefined) return false;
    const own = desired.services.get(
      formatVirtualServiceKey({ kind: 'address', protocol: 'TCP', vip: ip, port }),
    );
    const server = own ? listWeighted(own).find(({ rip }) => isOwnAddress(rip)) : { rip: ip, port };
    if (server === undefined) return false;
    const users = own ? [own] : listUsers(server, desired);
    const trial = this.#try(
      server,
      users.filter((one) => mayTakeOut(one, desired)),
    );
    // The reset does not name its service. A client that waits for its handshake counts as inactive there.
    const isIdle = ({ key }: DesiredVirtualService): boolean =>
      nameServer(server).every(
        (name) => !host.traffic.observeRealServerStats(key).get(name)?.connections.inactive,
      );
    const isSafe =
      users.every((one) => mayTakeOut(one, desired) || isIdle(one)) &&
      users.some(({ key }) => key.kind === 'address' && isOwnAddress(key.vip)) &&
      packetRules !== undefined &&
      !hasTrait(packetRules, 'ftp');
    const movable = isSafe ? await trial : [];
    if (movable.length === 0 || !users.every((one) => movable.includes(one) || isIdle(one))) return false;
    this.#cancelRepeat?.();
    this.#cancelRepeat = this.#after(trialMs + repeatMs, () => {
      this.#cancelRepeat = undefined;
      onChange();
    });
    onChange();
    return true;
  }

  /** @returns the services that have just lost the server, and have one that works */
  async #try(
    server: RealServerKey,
    services: readonly DesiredVirtualService[],
  ): Promise<readonly DesiredVirtualService[]> {
    const outForMs =
      this.#options.nowMs() - (this.#out.get(formatRealServerKey(server))?.sinceMs ?? Infinity);
    // A server that has long been out gets clients only where all are out.
    const tried = services.filter((one) => outForMs <= trialMs || listWeighted(one).every(this.#isOut));
    if (tried.length === 0 || (await this.#ask(server)) !== 'Refused') return [];
    const found = await Promise.all(tried.map((service) => this.#findWitness(service, server)));
    return tried.filter((_, index) => found[index] === true && this.#isOut(server));
  }

  /** Looks for a server that accepts connections. If there is one, all that have refused are taken out. */
  async #findWitness(service: DesiredVirtualService, suspect: RealServerKey): Promise<boolean> {
    const servers = listWeighted(service).toSorted((a, b) => Number(this.#isOut(a)) - Number(this.#isOut(b)));
    const replies = new Map<RealServerKey, Promise<Reply>>();
    let isFound = false;
    for (const part of inParts(servers, witnessesAtOnce)) {
      for (const one of part) replies.set(one, this.#ask(one));
      isFound = await isAnyAccepted([...replies.values()]);
      if (isFound) break;
    }
    // If all are out, all get clients again, so that one that rejects only the director can serve.
    if (!isFound && !servers.some(this.#isOut)) return false;
    this.#takeOut(suspect);
    for (const [one, reply] of replies) void reply.then((is) => is === 'Refused' && this.#takeOut(one));
    return isFound;
  }

  readonly #isOut = (server: RealServerKey): boolean => this.#out.has(formatRealServerKey(server));

  #ask(server: RealServerKey): Promise<Reply> {
    const name = formatRealServerKey(server);
    const known = this.#probes.get(name);
    if (known !== undefined || this.#probes.size >= mostAtOnce) return known ?? Promise.resolve('None');
    const reply = this.#connect(server).then((is) => {
      // A server that has just accepted may be the next to crash.
      if (is === 'Accepted') this.#probes.delete(name);
      else this.#after(sharedMs, () => this.#probes.delete(name));
      return is;
    });
    this.#probes.set(name, reply);
    return reply;
  }

  async #connect({ rip, port }: RealServerKey): Promise<Reply> {
    const outcome = await this.#options.connect({ ip: rip, port }, probeMs);
    if (outcome.kind === 'passed') this.#putBack(formatRealServerKey({ rip, port }));
    if (outcome.kind === 'failed' && outcome.reason === 'ConnectionRefused') return 'Refused';
    return outcome.kind === 'passed' ? 'Accepted' : 'None';
  }

  #takeOut(server: RealServerKey): void {
    const name = formatRealServerKey(server);
    if (this.#out.has(name) || this.#out.size >= mostAtOnce) return;
    const { nowMs } = this.#options;
    const out = { sinceMs: nowMs() };
    const probe = async (): Promise<void> => {
      const desired = this.#desired;
      if (desired && listUsers(server, desired).some((one) => mayTakeOut(one, desired)))
        await this.#connect(server);
      else this.#putBack(name);
      if (this.#out.get(name) !== out) return;
      if (nowMs() - out.sinceMs >= lastingMs) this.#note(name, 'Lasting');
      this.#after(probeMs, () => void probe());
    };
    this.#out.set(name, out);
    this.#note(name, 'New');
    this.#after(probeMs, () => void probe());
  }

  #putBack(name: string): void {
    if (!this.#out.delete(name)) return;
    this.#trials.delete(name);
    this.#note(name, undefined);
  }

  #note(name: string, refusal: Refusal | undefined): void {
    if (this.#refusals.get(name) === refusal || this.#isClosed) return;
    this.#refusals = withEdits(this.#refusals, new Map([[name, refusal]]));
    this.#options.onChange();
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
function listUsers(server: RealServerKey, { services }: DesiredState): readonly DesiredVirtualService[] {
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
