/** The law "Excluded": what the user has excluded or removed gets no new client, and a VIP without a service ends. */
import { hasTraceOf, listScheduled } from './clients.ts';
import { clock } from './clock.ts';
import type { Breach } from './judge.ts';
import type { Machine } from './machine.ts';
import { drainSeconds, isNeedlessResort, staleSeconds, standingOf } from './manual.ts';
import { outageSeconds, type Site } from './site.ts';
import { findOwner, outsider, vipAddress, type Event, type PortName, type World } from './world.ts';

interface Version {
  readonly world: World;
  /** From when the directors can know of the next one. */
  replacedMs: number;
}

interface Place {
  readonly vip: number;
  readonly port: PortName;
}

export class Exclusions {
  readonly #site: Site;
  readonly #breach: Breach;
  /** All that the user has written. The newest is last. */
  readonly #versions: Version[] = [];
  /** The ports that any of them has. */
  readonly #places = new Map<string, Place>();
  /** Until when a director is down or lacks the API server. */
  #outageEndMs = 0;

  constructor(site: Site, breach: Breach) {
    this.#site = site;
    this.#breach = breach;
    this.#add(site.world);
  }

  /** @param world as it is after the event */
  note(event: Event, world: World): void {
    if ('restart' in event) {
      const outageEndMs = clock.nowMs + 1000 * (outageSeconds[event.restart] + 2);
      this.#outageEndMs = Math.max(this.#outageEndMs, outageEndMs);
      for (const version of this.#listVersions(staleSeconds.exclusion))
        version.replacedMs = Math.max(version.replacedMs, this.#outageEndMs);
    }
    // "A state in between that is valid takes effect": the user undrains a pod by name just before it is gone.
    const undrained = undrainLeavingPods(this.#versions.at(-1).world, world);
    if (undrained !== undefined) this.#add(undrained);
    this.#add(world);
  }

  #add(world: World): void {
    const last = this.#versions.at(-1);
    if (last !== undefined) last.replacedMs = Math.max(clock.nowMs, this.#outageEndMs);
    this.#versions.push({ world, replacedMs: Infinity });
    for (const { vip, ports } of world.services)
      for (const port of ports) this.#places.set(`${vip} ${port}`, { vip, port });
  }

  /** The versions that are in force, or were so within the last seconds. */
  #listVersions(seconds: number): readonly Version[] {
    return this.#versions.filter(({ replacedMs }) => clock.nowMs <= replacedMs + 1000 * seconds);
  }

  #listOwners({ vip, port }: Place, seconds: number) {
    return this.#listVersions(seconds).map(({ world }) => findOwner(world, vip, port));
  }

  tick(): void {
    for (const { place, host, target, where } of this.#listHolders()) {
      const excluded = listScheduled(this.#site, host, target).find(
        (machine) => !this.#mayServe(place, machine),
      );
      if (excluded !== undefined) this.#breach('Excluded', `machine ${excluded} gets clients of ${where}`);
      if (listScheduled(this.#site, host, target, outsider).length > 0 && !this.#mayBeOpen(place, host))
        this.#breach('Excluded', `${where} serves a client outside its source ranges`);
    }
  }

  #mayServe(place: Place, machine: number): boolean {
    const listStandings = (seconds: number) =>
      this.#listOwners(place, seconds).map((service) => standingOf(service, machine));
    const standings = listStandings(staleSeconds.exclusion);
    if (standings.includes('Allowed')) return true;
    return standings.includes('Absent') && listStandings(staleSeconds.removal).includes('Allowed');
  }

  #mayBeOpen(place: Place, { rulesFailedMs }: Machine): boolean {
    const owners = this.#listOwners(place, staleSeconds.exclusion);
    // The old servers of a port keep its old rules, and so does a director that cannot write new ones.
    const hasOldRules = owners.includes(undefined) || clock.nowMs - rulesFailedMs < 3000;
    return (hasOldRules ? this.#listOwners(place, staleSeconds.removal) : owners).some(
      (service) => service !== undefined && service.spec.sourceRanges === undefined,
    );
  }

  /** Judges what depends on health checks and drains, once every event has had its time. */
  judgeSettled(): void {
    const { world, nodes } = this.#site;
    for (const { place, host, target, where } of this.#listHolders()) {
      const service = findOwner(world, place.vip, place.port);
      for (const machine of service ? listScheduled(this.#site, host, target) : [])
        if (isNeedlessResort(world, service, host.number, machine))
          this.#breach('Excluded', `the terminating pod on machine ${machine} gets clients of ${where}`);
    }
    for (const { vip } of this.#places.values()) {
      const address = vipAddress(world, vip);
      const left = nodes.values().find(({ machine }) => hasTraceOf(machine, address));
      if (left !== undefined && clock.nowMs > this.#endOf(vip))
        this.#breach('Excluded', `${address} is left behind on n${left.machine.number}`);
    }
  }

  /** When the drains of all services that have had a VIP are over. Infinity while a service has it. */
  #endOf(vip: number): number {
    const services = this.#versions.flatMap(({ world }) =>
      world.services.filter((service) => service.vip === vip),
    );
    const { replacedMs } = this.#versions.findLast(({ world }) =>
      world.services.some((service) => service.vip === vip),
    );
    return replacedMs + 1000 * (staleSeconds.removal + Math.max(...services.map(drainSeconds)));
  }

  *#listHolders() {
    for (const place of this.#places.values()) {
      const target = { vip: vipAddress(this.#site.world, place.vip), port: place.port };
      for (const host of this.#site.holdersOf(target.vip))
        yield { place, host, target, where: `${target.vip} ${place.port} on n${host.number}` };
    }
  }
}

/** @returns undefined if no drained pod leaves its service */
function undrainLeavingPods(before: World, after: World): World | undefined {
  let hasUndrained = false;
  const services = before.services.map((service) => {
    const next = after.services.find(({ name }) => name === service.name);
    if (next === undefined || service.kind === 'Machines') return service;
    const servers = service.servers.map((server) => {
      if (server.state !== 'Drained' || standingOf(next, server.machine) !== 'Absent') return server;
      hasUndrained = true;
      return { ...server, state: 'Serving' };
    });
    return { ...service, servers };
  });
  return hasUndrained ? { ...before, services } : undefined;
}
