/** Plays clients, and holds what they get against the manual. */
import { close, send, tryNewClient, type Connection } from './clients.ts';
import { clock } from './clock.ts';
import { dampingSeconds, expect, isHarmless, rate, safeSeconds, statedSeconds, works } from './manual.ts';
import type { Site } from './site.ts';
import {
  backupMachine,
  conditionOf,
  ports,
  reaches,
  vipAddress,
  type Event,
  type Server,
  type Service,
  type World,
} from './world.ts';

export type Law = 'Served' | 'Not cut' | 'True';

interface Open extends Connection {
  /** The service of its port when it began, and now. */
  readonly first: Service;
  service: Service;
  /** From when it may end. */
  safeUntilMs: number;
}

export class Judge {
  /** The first breach of each law. */
  readonly breaches = new Map<Law, string>();
  /** When all events have had their stated time. */
  settledMs = 0;
  readonly #site: Site;
  #world: World;
  #open: Open[] = [];
  /** The ports that were served flawlessly, and have met only harmless edits since. */
  #steady = new Set<string>();
  /** What a director may still believe of the machines, because it learns only from its next checks. */
  #beliefs: { readonly world: World; readonly untilMs: number }[] = [];
  #toNodesMs = -Infinity;
  #natUntilMs = 0;
  #editedMs = 0;
  #restartMs = 0;
  /** The times at which each machine began to fail. */
  readonly #failedMs = new Map<number, number[]>();

  constructor(site: Site) {
    this.#site = site;
    this.#world = site.world;
  }

  /** @param world as it is after the event */
  note(event: Event, world: World): void {
    const before = this.#world;
    this.#world = world;
    this.settledMs = Math.max(this.settledMs, clock.nowMs + 1000 * statedSeconds(event, world));
    this.#beliefs = this.#beliefs.filter(({ untilMs }) => clock.nowMs < untilMs);
    if ('become' in event || 'set' in event) this.#beliefs.push({ world: before, untilMs: this.settledMs });
    // The exception "A Service gets externalTrafficPolicy: Local" also covers an edit in its five seconds.
    const meetsNodes = 'service' in event && clock.nowMs < this.#toNodesMs + 5000;
    if (event.edit?.method === 'Local') this.#toNodesMs = clock.nowMs;
    if (event.edit?.method === 'Local') this.#natUntilMs = clock.nowMs + 302_000;
    // The old servers stay for an edit only while one process sees all of it.
    const meetsRestart =
      clock.nowMs < ('restart' in event ? this.#editedMs + 6000 : this.#restartMs + 10_000);
    if ('restart' in event) this.#restartMs = clock.nowMs;
    if ('service' in event) this.#editedMs = clock.nowMs;
    const stays = new Set(Array.from(this.#listPorts(), ({ name }) => name));
    const isSteady = !meetsRestart && !meetsNodes && isHarmless(event, before);
    this.#steady = isSteady ? this.#steady.intersection(stays) : new Set();
    const isFailing = (one: World, machine: number) =>
      conditionOf(one, machine) !== 'Up' || one.directors.some((_, at) => !reaches(one, at + 1, machine));
    for (let machine = 1; machine <= backupMachine; machine++)
      if (isFailing(world, machine) && (!isFailing(before, machine) || 'become' in event || 'set' in event))
        this.#failedMs.set(machine, [...(this.#failedMs.get(machine) ?? []), clock.nowMs]);
    for (const open of this.#open) this.#limit(open, event);
  }

  #limit(open: Open, event?: Event): void {
    const world = this.#world;
    const { service: was, first, port } = open;
    const now = world.services.find((one) => one.vip === was.vip && one.ports.includes(port));
    const service = (open.service = now ?? was);
    const place = { ...open, director: open.hops[0].host.number, isServed: now !== undefined };
    // It stays in the kernel service in which it began, and a drain may have begun under the earlier settings.
    const group = { isTogether: first.isTogether, ports: first.ports };
    const variants = [service, { ...service, spec: was.spec }, { ...service, ...group }];
    // A group that has lost the port still has the connection, and checks its server.
    const origin = world.services.find(
      (one) => one !== service && one.name === first.name && first.isTogether,
    );
    if (origin !== undefined) variants.push(origin);
    const seconds = variants.map((one) => safeSeconds(world, one, place));
    // The exceptions "You change the forwarding method or sourceNAT" and "You change portGrouping". Pods drain for `Local`.
    const isRegrouped =
      [was, first].some((one) => one.isTogether !== service.isTogether) || event?.move !== undefined;
    const isToNodes = service.method === 'Local' && service.servers[0]?.machine > 2 && !isRegrouped;
    for (const {
      world: { conditions, directors },
    } of event && 'service' in event ? this.#beliefs : [])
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
    if (first.method !== service.method)
      seconds.push(isToNodes ? safeSeconds(world, { ...service, servers: [] }, place) : 0);
    if ((isRegrouped && ports[port].protocol === 'UDP') || event?.meddle !== undefined) seconds.push(0);
    open.safeUntilMs = Math.min(open.safeUntilMs, clock.nowMs + 1000 * Math.min(...seconds));
  }

  /** Lets open connections send, and then new clients come. @param isBusy whether TCP connections send too */
  tick(isBusy: boolean): void {
    this.#open = this.#open.filter((open) => this.#keep(open, isBusy));
    for (const { service, target, name } of this.#listPorts()) {
      const holders = this.#site.holdersOf(target.vip);
      const outcomes = holders.flatMap((host) => tryNewClient(this.#site, host, target));
      for (const { refuse } of outcomes)
        void refuse?.().then((canMove) => {
          if (canMove === false)
            this.#breach('Served', `a client of ${name} neither gets its refusal nor moves`);
        });
      if (!this.#steady.has(name)) continue;
      const failure =
        holders.length === 0 ? 'no director has the VIP' : outcomes.find((one) => one.failure)?.failure;
      if (failure === undefined) continue;
      // A change to DR has its exception, and is judged after the stated time.
      const isDue = (host) =>
        !host.misrouted.has(target.vip) && expect(this.#world, service, host.number).isFlawless;
      if (holders.every(isDue)) this.#breach('Served', `an edit interrupts ${name}: ${failure}`);
      this.#steady.delete(name);
    }
  }

  /** @returns whether the connection goes on */
  #keep(open: Open, isBusy: boolean): boolean {
    const site = this.#site;
    // The model's directors do not synchronize connections, and those that move are judged in the lab.
    const isMoved = !site.holdersOf(open.vip).includes(open.hops[0].host);
    const isIdle =
      !isBusy && ports[open.port].protocol === 'TCP' && open.hops.every(({ entry }) => !entry.isExpired);
    const failure = isMoved ? 'moved' : isIdle ? undefined : send(site, open);
    if (failure === undefined || failure === 'the server is silent') return true;
    const isExcused =
      isMoved ||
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

  /** "The director then cuts the connections of the DR servers on that VIP." */
  #meetsOlder({ vip, hops }: Open): boolean {
    return hops.some(({ host, entry }) => entry.method === 'DR' && host.misrouted.has(vip));
  }

  /** Judges a world in which every event has had its time, and opens connections to all servers in use. */
  judgeSettled(): void {
    const readiness = this.#site.readReady();
    for (const { service, target, name } of this.#listPorts()) {
      const holders = this.#site.holdersOf(target.vip);
      if (holders.length === 0 && this.#world.directors.some(({ isOn, isDrained }) => isOn && !isDrained))
        this.#breach('Served', `no director has the VIP of ${name}`);
      const verdicts = holders.map((host) => this.#judgeHolder(service, host, target, name));
      if (verdicts.length > 0 && verdicts.every(({ isFlawless }) => isFlawless)) this.#steady.add(name);
      const { isReady, why } = readiness.get(service.name);
      const [expected, ...others] = new Set(verdicts.map((one) => one.isReady));
      if (others.length === 0 && expected === !isReady)
        this.#breach('True', `${service.name} is ${isReady ? 'ready' : 'not ready'}, with "${why}"`);
    }
  }

  #judgeHolder(service: Service, host, target, name: string) {
    const world = this.#world;
    const expected = expect(world, service, host.number, target.port);
    const outcomes = tryNewClient(this.#site, host, target);
    const reached = outcomes.map(({ machine }) => machine);
    const failure = outcomes.find((one) => one.failure)?.failure;
    const lacking = expected.machines.find(
      (one) =>
        !reached.includes(one) &&
        works(world, host.number, one) &&
        !this.#mayBeDamped(service, one) &&
        !this.#mayBeHeldBack(service, one, host.number),
    );
    const where = `${name} on n${host.number}`;
    if (expected.isFlawless && failure !== undefined)
      this.#breach('Served', `new clients of ${where} fail: ${failure}`);
    else if (lacking !== undefined) this.#breach('Served', `machine ${lacking} gets no clients of ${where}`);
    else if (this.#isBetterElsewhere(service, host.number))
      this.#breach('Served', `the VIP of ${where} stays, although another director reaches its servers`);
    for (const { machine, connect, failure: own } of outcomes) {
      const isThere = (one: Open) =>
        one.vip === target.vip && one.port === target.port && one.machine === machine;
      if (own !== undefined || this.#open.some((one) => isThere(one) && one.safeUntilMs === Infinity))
        continue;
      const open = { ...connect(), first: service, service, safeUntilMs: Infinity };
      this.#limit(open);
      this.#open.push(open);
    }
    // Ready is about the kernel, so it is wrong beside a kernel that refuses everybody, whatever the cause.
    return { ...expected, isReady: reached.every((one) => one === undefined) ? false : expected.isReady };
  }

  /** Whether another director serves a service better, and no other service worse. */
  #isBetterElsewhere(service: Service, director: number): boolean {
    const world = this.#world;
    const other = 3 - director;
    if (!world.directors[other - 1]?.isOn) return false;
    const own = (one: Service) => rate(world, one, director, true);
    const gain = (one: Service) => rate(world, one, other) - own(one);
    // A route is withdrawn only if "all servers of a VIP fail", and "if all have the same fault, they keep their routes".
    const isRouteKept = (one: Service) =>
      one.vip === service.vip && (own(one) === 2 || rate(world, one, other) < 2);
    if (world.isRouted && world.services.some(isRouteKept)) return false;
    // A backup alone moves the VIPs only from a director that has nothing at all.
    const isLost = world.services.every((one) => own(one) < 1);
    return (
      gain(service) > 0 &&
      rate(world, service, other) > (isLost ? 0 : 1) &&
      world.services.every((one) => gain(one) >= 0)
    );
  }

  /** The pods on a director wait until the NAT connections of a service that has become `Local` have drained. */
  #mayBeHeldBack({ method }: Service, machine: number, director: number): boolean {
    return method === 'Local' && machine === director && clock.nowMs < this.#natUntilMs;
  }

  #mayBeDamped(service: Service, machine: number): boolean {
    const failures = this.#failedMs.get(machine) ?? [];
    return (
      service.check.flapDamping !== false &&
      failures.length > 1 &&
      clock.nowMs - failures.at(-1) < 1000 * dampingSeconds(service)
    );
  }

  *#listPorts() {
    for (const service of this.#world.services)
      for (const port of service.ports) {
        const vip = vipAddress(this.#world, service.vip);
        yield { service, target: { vip, port }, name: `${vip} ${port}` };
      }
  }

  #breach(law: Law, text: string): void {
    if (!this.breaches.has(law)) this.#site.log(() => `BREACH of ${law}: ${text}`);
    this.breaches.getOrInsert(law, text);
  }
}
