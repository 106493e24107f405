/** The law "Not cut": keeps connections open, and knows from when each may end. */
import { close, send, type Connection, type Outcome, type Target } from './clients.ts';
import { clock } from './clock.ts';
import type { Breach } from './judge.ts';
import { lagsBehind, mayYield, safeSeconds, works } from './manual.ts';
import type { Site } from './site.ts';
import { findOwner, ports, type Event, type Server, type Service, type World } from './world.ts';

interface Open extends Connection {
  /** The service of its port when it began, and now. */
  readonly first: Service;
  service: Service;
  /** The last version of `first` on this VIP, under whatever name. */
  origin: Service;
  /** From when it may end. */
  safeUntilMs: number;
}

interface PastWorld {
  readonly world: World;
  /** When the event that has ended it has had its stated time. */
  readonly untilMs: number;
}

export class OpenConnections {
  readonly #site: Site;
  readonly #breach: Breach;
  #world: World;
  #open: Open[] = [];
  #recent: PastWorld[] = [];
  /** What a director may still believe of the machines, because it learns only from its next checks. */
  #beliefs: PastWorld[] = [];
  /** What each director knew at its last restart. */
  readonly #restarts = new Map<number, PastWorld>();

  constructor(site: Site, breach: Breach) {
    this.#site = site;
    this.#breach = breach;
    this.#world = site.world;
  }

  /** @param world as it is after the event */
  note(event: Event, world: World, settledMs: number): void {
    const past = { world: this.#world, untilMs: settledMs };
    this.#world = world;
    this.#recent.push(past);
    if ('restart' in event) this.#restarts.set(event.director, past);
    this.#beliefs = this.#beliefs.filter(({ untilMs }) => clock.nowMs < untilMs);
    if ('become' in event || 'set' in event) this.#beliefs.push(past);
    for (const open of this.#open) this.#limit(open, event);
  }

  /** Opens a connection to each working server, unless it has one that may last. */
  connect(service: Service, { vip, port }: Target, outcomes: readonly Outcome[]): void {
    for (const { machine, connect, failure } of outcomes) {
      const isLasting = (open: Open) =>
        open.vip === vip && open.port === port && open.machine === machine && open.safeUntilMs === Infinity;
      if (failure !== undefined || this.#open.some(isLasting)) continue;
      const open = { ...connect(), first: service, origin: service, service, safeUntilMs: Infinity };
      this.#limit(open);
      this.#open.push(open);
    }
  }

  /** Lets the connections send. @param isBusy whether those of TCP do so too */
  tick(isBusy: boolean): void {
    this.#open = this.#open.filter((open) => this.#keep(open, isBusy));
  }

  #limit(open: Open, event?: Event): void {
    const world = this.#world;
    const { service: was, first, port } = open;
    const now = findOwner(world, was.vip, port);
    const service = (open.service = now ?? was);
    const place = { ...open, director: open.hops[0].host.number, isServed: now !== undefined };
    // It stays in the kernel service in which it began, and a drain may have begun under the earlier settings.
    const group = { isTogether: first.isTogether, ports: first.ports };
    const variants = [service, { ...service, spec: was.spec }, { ...service, ...group }];
    // The exception "You move a port out of a service": the group still has the connection, and checks its server.
    const originName = (event?.service === open.origin.name && event.edit?.name) || open.origin.name;
    const origin = world.services.find(({ name, vip }) => name === originName && vip === first.vip);
    open.origin = origin ?? open.origin;
    if (first.isTogether && origin !== service) variants.push(open.origin);
    const seconds = variants.map((variant) => safeSeconds(world, variant, place));
    // When the group has gone, they drain by its settings or by those of a service that has one of its ports.
    const successors = open.origin.ports.flatMap((name) => findOwner(world, first.vip, name) ?? []);
    for (const owner of first.isTogether && origin === undefined ? [open.origin, ...successors] : [])
      seconds.push(safeSeconds(world, { ...owner, isTogether: false }, { ...place, isServed: false }));
    // The exceptions "You change the forwarding method or sourceNAT" and "You change portGrouping". Pods drain for `Local`.
    const isRegrouped =
      [was, first].some((one) => one.isTogether !== service.isTogether) || event?.move !== undefined;
    for (const {
      world: { conditions, directors },
    } of event && ('service' in event || 'create' in event) ? this.#beliefs : [])
      if (directors.length >= place.director)
        seconds.push(safeSeconds({ ...world, conditions, directors }, service, place));
    // "A state in between that is valid takes effect": the user undrains a pod by name just before it is gone.
    const isUndrained = ({ machine, state }: Server) =>
      state === 'Drained' &&
      was.kind !== 'Machines' &&
      service.servers.every((one) => one.machine !== machine);
    if (was.servers.some(isUndrained)) {
      const servers = was.servers.map((one) => (isUndrained(one) ? { ...one, state: 'Serving' } : one));
      seconds.push(safeSeconds(world, { ...was, servers }, place));
    }
    if (first.kind === 'Pods' && service.kind !== 'Pods') seconds.push(0);
    // A pod has another address than its machine, so the machine's own server has been removed.
    if (first.kind !== 'Pods' && service.kind === 'Pods')
      seconds.push(...variants.map((one) => safeSeconds(world, { ...one, servers: [] }, place)));
    for (const owner of first.isTogether ? [service, open.origin] : [service]) {
      const isToNodes = owner.method === 'Local' && owner.servers[0]?.machine > 2 && !isRegrouped;
      if (first.method !== owner.method)
        seconds.push(isToNodes ? safeSeconds(world, { ...owner, servers: [] }, place) : 0);
    }
    // New nodes wait for kube-proxy, and "with the scheduler `dh`, a server is removed without a drain".
    const awaitsNodes = event?.split !== undefined && service.method === 'Local' && service.name === event.to;
    if (awaitsNodes && service.spec.scheduler === 'dh' && first.isTogether !== service.isTogether)
      seconds.push(0);
    if ((isRegrouped && ports[port].protocol === 'UDP') || event?.meddle !== undefined) seconds.push(0);
    open.safeUntilMs = Math.min(open.safeUntilMs, clock.nowMs + 1000 * Math.min(...seconds));
  }

  /** @returns whether the connection goes on */
  #keep(open: Open, isBusy: boolean): boolean {
    const site = this.#site;
    // The model's directors do not synchronize connections, and those that move are judged in the lab.
    const isMoved = !site.holdersOf(open.vip).includes(open.hops[0].host);
    const isIdle =
      !isBusy && ports[open.port].protocol === 'TCP' && open.hops.every(({ entry }) => !entry.isExpired);
    const failure = isMoved ? 'its VIP has left the director' : isIdle ? undefined : send(site, open);
    if (failure === undefined || failure === 'the server is silent') return true;
    const isExcused =
      (isMoved && this.#mayMove(open)) ||
      failure.startsWith('the server') ||
      !works(this.#world, open.hops[0].host.number, open.machine) ||
      clock.nowMs >= open.safeUntilMs - 1000;
    if (!isExcused && !this.#meetsOlder(open))
      this.#breach(
        'Not cut',
        `a connection of ${open.vip} ${open.port} to machine ${open.machine} ends: ${failure}`,
      );
    // The sender of a flow does not notice that its server has closed.
    if (failure === 'the server refuses' && ports[open.port].protocol === 'UDP') return true;
    close(open);
    return false;
  }

  #mayMove({ vip, first, hops: [{ host }] }: Open): boolean {
    const recent = this.#recent.filter(({ untilMs }) => clock.nowMs <= untilMs).map(({ world }) => world);
    // A second director makes keepalived start. The VIP is on `lo` meanwhile, where the model's clients do not find it.
    const isJoined = recent.some(({ directors }) => directors.length < this.#world.directors.length);
    // The exception "A second director joins while the VIP of a deleted or renumbered service drains".
    const isDraining = recent
      .findLast(({ directors }) => directors.length === 1)
      ?.services.every((service) => service.vip !== first.vip);
    if (isJoined && (host.has(vip, 'lo') || isDraining)) return true;
    const restart = this.#restarts.get(host.number);
    if (clock.nowMs <= restart?.untilMs && lagsBehind(restart.world, this.#world, host.number)) return true;
    return [this.#world, ...recent].some((world) => mayYield(world, host.number));
  }

  /** "The director then cuts the connections of the DR servers on that VIP." */
  #meetsOlder({ vip, hops }: Open): boolean {
    return hops.some(({ host, entry }) => entry.method === 'DR' && host.misrouted.has(vip));
  }
}
