/** The law "Damped": sends short connections to the holders of the VIPs, and lets them pile up on one machine. */
import { clock } from './clock.ts';
import type { Breach } from './judge.ts';
import { allowsDamper } from './manual.ts';
import type { Site } from './site.ts';
import type { Service, World } from './world.ts';

/** The server with the highest weight gets so many connections in a second. */
const perSecond = 5;
/** IPVS counts an unanswered SYN as an open connection for this long. Afterwards, a backlog grows no more. */
const stuckMs = 60_000;
/** A director reads once in each tick, and needs some readings after a change. */
const ticksToNotice = 10;

export class Backlogs {
  readonly #site: Site;
  readonly #breach: Breach;
  /** For each kernel service of each director, what it has looked like for how many ticks. */
  #unchanged = new Map<
    string,
    { readonly state: string; readonly ticks: number; readonly process: unknown }
  >();
  #tickMs = clock.nowMs;
  #backlog: World['backlog'];
  #sinceMs = 0;

  constructor(site: Site, breach: Breach) {
    this.#site = site;
    this.#breach = breach;
  }

  /** @param ports the kernel services of the TCP ports that have a holder */
  tick(
    world: World,
    ports: Iterable<{ readonly service: Service; readonly host; readonly name: string }>,
  ): void {
    const seconds = Math.min(2, (clock.nowMs - this.#tickMs) / 1000);
    this.#tickMs = clock.nowMs;
    if (world.backlog === undefined) return;
    if (world.backlog !== this.#backlog) [this.#backlog, this.#sinceMs] = [world.backlog, clock.nowMs];
    const before = this.#unchanged;
    this.#unchanged = new Map();
    for (const { service, host, name } of ports) {
      const servers = host.ipvs.schedule(name).filter((server) => server !== undefined);
      const key = `${name} on n${host.number}`;
      if (service.spec.scheduler !== 'wrr' || servers.length < 2 || this.#unchanged.has(key)) continue;
      const { process } = this.#site.nodes.get(host.number);
      const state = JSON.stringify([service, world.backlog, servers.map(({ key }) => key.rip)]);
      const last = before.get(key);
      const ticks = last?.state === state && last.process === process && process ? last.ticks + 1 : 0;
      this.#unchanged.set(key, { state, ticks, process });
      if (ticks >= ticksToNotice) this.#judge(service, servers, key);
      this.#send(host, name, servers, seconds);
    }
  }

  #hasBacklog(server): boolean {
    return this.#site.machineOf(server.key.rip) === this.#backlog;
  }

  #send(host, name: string, servers, seconds: number): void {
    const highest = Math.max(...servers.map(({ config }) => config.weight));
    for (const server of servers)
      for (let left = (seconds * perSecond * server.config.weight) / highest; left > 0; left--)
        host.ipvs.connect(name, server, 'TCP').closedMs =
          clock.nowMs + (this.#hasBacklog(server) ? stuckMs : 0);
  }

  #judge(service: Service, servers, where: string): void {
    const weightOf = (server): number => server.config.weight;
    const written = servers.map(
      ({ key }) => service.servers.find(({ machine }) => machine === this.#site.machineOf(key.rip))?.weight,
    );
    // Nodes, backups, a weight policy and a slow start have weights that the user has not written.
    const { weightPolicy, slowStart } = service.spec;
    if (
      service.method === 'Local' ||
      written.includes(undefined) ||
      weightPolicy ||
      slowStart?.durationSeconds
    )
      return;
    const ageMs = clock.nowMs - this.#sinceMs;
    const weights = `${where} has the weights ${servers.map(weightOf)}`;
    // "It regains its weight within two minutes after the backlog has gone."
    // A tick is two seconds, so that takes twice as long here.
    const isOver = this.#backlog === 0 && ageMs > stuckMs + 240_000;
    if (!allowsDamper(service) || new Set(written).size > 1 || isOver) {
      if (servers.map(weightOf).join() !== written.join())
        this.#breach('Damped', `${weights} instead of ${written}`);
      return;
    }
    const [stuck, sound] = [true, false].map((is) => servers.filter((one) => this.#hasBacklog(one) === is));
    if (ageMs < stuckMs && stuck.some((server) => 2 * weightOf(server) > Math.max(...sound.map(weightOf))))
      this.#breach('Damped', `${weights}, although machine ${this.#backlog} has a backlog`);
  }
}
