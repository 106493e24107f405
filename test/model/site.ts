/** The directors of a world, with their network, their objects and their election. */
import { LastMessages, beatMs } from '../../src/redundancy/peers/last-messages.ts';
import { messageTags } from '../../src/redundancy/peers/message-kinds.ts';
import { clock, idle } from './clock.ts';
import { DirectorProcess } from './director.ts';
import { elect, Keepalived } from './keepalived.ts';
import { Machine } from './machine.ts';
import { listObjects } from './objects.ts';
import { Cluster, Folder, idOf } from './sources.ts';
import {
  applyEvent,
  conditionOf,
  isDirect,
  nodeAddress,
  probedCondition,
  reaches,
  vipAddress,
  type Event,
  type World,
} from './world.ts';

export const outageSeconds = { Quick: 2, WithoutApi: 8, Rival: 6, VipTaken: 1 };

interface Node {
  readonly machine: Machine;
  readonly keepalived: Keepalived;
  readonly stateDirectory: string;
  process?: DirectorProcess;
  lastMessagesOf: LastMessages;
  loopbackVips: readonly string[];
}

export class Site {
  world: World;
  readonly source: Cluster | Folder;
  /** The hosts of the directors that have power, by their numbers. */
  readonly nodes = new Map<number, Node>();
  readonly #folder: string;
  readonly log: (describe: () => string) => void;
  readonly #startMs = clock.nowMs;
  #written = new Map<string, string>();
  #beatMs = clock.nowMs;

  /** @param folder for the few files that the product writes itself */
  constructor(world: World, folder: string, log: Site['log']) {
    this.world = world;
    this.#folder = folder;
    this.log = log;
    const listReports = () => [...this.nodes.values()].flatMap(({ process }) => process?.report() ?? []);
    this.source = world.isCluster ? new Cluster(listReports) : new Folder();
  }

  async apply(event: Event, onWrite: () => void): Promise<void> {
    this.world = applyEvent(this.world, event, clock.nowMs);
    const node = this.nodes.get(event.director);
    if ('restart' in event && node?.process !== undefined) await this.#restart(node, event.restart);
    if ('meddle' in event && node !== undefined) meddle(node.machine, event.meddle);
    if (event.mishap === 'EmptyList') this.source.listNothing();
    if (event.mishap === 'IptablesFails')
      for (const { machine } of this.nodes.values()) machine.failsRules = true;
    this.#keepLoopbacks();
    await this.#writeObjects(event.to, onWrite);
    this.source.follow(this.world);
    await this.#keepPower();
    this.source.assign?.();
  }

  /** Lets time pass for the directors, and then for the probers, the controller and the election. */
  async tick(ms: number): Promise<void> {
    await clock.advance(ms);
    const isBeat = clock.nowMs - this.#beatMs >= beatMs;
    if (isBeat) this.#beatMs = clock.nowMs;
    for (const { process, lastMessagesOf: heard } of this.nodes.values()) {
      if (isBeat) heard.beat();
      process?.prober.tick();
    }
    this.source.assign?.();
    await idle();
    elect([...this.nodes.values()].map(({ keepalived }) => keepalived));
  }

  /** The directors to which clients of a VIP go. */
  holdersOf(vip: string): readonly Machine[] {
    const all = [...this.nodes.values()].map(({ machine }) => machine);
    return all.filter((one) => one.has(vip, this.world.isRouted ? 'lvs0' : 'eth0'));
  }

  /** The machine behind an address, which may be the path to a director's pods. */
  machineOf(ip: string): number {
    const { nodes = {} } = this.source.facts ?? {};
    const name = Object.keys(nodes).find((one) => nodes[one].path?.addresses.includes(ip));
    return Number(name?.slice(1) ?? ip.split('.')[ip.startsWith('10.') ? 2 : 3]);
  }

  /** Whether each VirtualService is ready, by its name. Without a cluster, the holder of its VIP says so. */
  readReady(): ReadonlyMap<string, { isReady: boolean; why: string }> {
    if (this.world.isCluster) return this.source.readReady();
    return new Map(
      this.world.services.map(({ name, vip }) => {
        const said = this.holdersOf(vipAddress(this.world, vip)).map(({ number }) =>
          this.nodes.get(number).process.status.virtualServices.find(({ object }) => object.name === name),
        );
        const why = said.map(({ reason, message }) => `${reason}: ${message}`).join(' ');
        return [name, { isReady: said.length > 0 && said.every(({ ready }) => ready), why }];
      }),
    );
  }

  async close(): Promise<void> {
    for (const node of this.nodes.values()) await this.#stop(node);
  }

  /** New objects come first, then the edit of `successor`, and deletions last. In a cluster, they arrive one by one. */
  async #writeObjects(successor: string | undefined, onWrite: () => void): Promise<void> {
    const objects = listObjects(this.world).toSorted(
      (a, b) => Number(b.metadata.name === successor) - Number(a.metadata.name === successor),
    );
    const texts = new Map(objects.map((object) => [idOf(object), JSON.stringify(object)]));
    const writes = [
      ...objects
        .filter((one) => this.#written.get(idOf(one)) !== texts.get(idOf(one)))
        .map((one) => [idOf(one), one]),
      ...[...this.#written.keys()].filter((id) => !texts.has(id)).map((id) => [id, undefined]),
    ];
    this.#written = texts;
    for (const [id, object] of writes) {
      this.source.write(id, object);
      if (!this.world.isCluster || this.nodes.size === 0) continue;
      await clock.advance(20);
      onWrite();
    }
  }

  #keepLoopbacks(): void {
    const { world } = this;
    for (const [number, node] of this.nodes) {
      const hasSidecar = world.directors[number - 1].hasSidecar && !world.isRouted;
      const own = world.services.filter(
        (service) => isDirect(service) && service.servers.some(({ machine }) => machine === number),
      );
      // A host keeps the address after its server has left the objects.
      const vips = hasSidecar ? [...node.loopbackVips, ...own.map(({ vip }) => vipAddress(world, vip))] : [];
      for (const vip of node.loopbackVips) if (!vips.includes(vip)) node.machine.remove(vip, 'lo');
      for (const vip of vips) node.machine.add(vip, 'lo');
      node.loopbackVips = [...new Set(vips)];
    }
  }

  async #keepPower(): Promise<void> {
    for (const [index, { isOn }] of this.world.directors.entries()) {
      const [number, known] = [index + 1, this.nodes.get(index + 1)];
      if (!isOn && known !== undefined) await this.#stop(known);
      if (!isOn) this.nodes.delete(number);
      if (!isOn || known !== undefined) continue;
      const machine = new Machine(number, { resolve: (ip, asker) => this.#resolve(ip, asker) });
      const stateDirectory = `${this.#folder}/n${number}`;
      const keepalived = new Keepalived(machine, stateDirectory);
      const node = {
        machine,
        keepalived,
        stateDirectory,
        lastMessagesOf: new LastMessages(),
        loopbackVips: [],
      };
      this.nodes.set(number, node);
      this.#keepLoopbacks();
      this.source.assign?.();
      await this.#start(node);
    }
  }

  #resolve(ip: string, asker: Machine): string | undefined {
    const isTaken = this.world.isVipTaken && clock.nowMs - this.#startMs < 1000 * outageSeconds.VipTaken;
    if (isTaken && ip === vipAddress(this.world, 101)) return '02:00:00:00:00:99';
    for (const { machine } of this.nodes.values())
      if (machine !== asker && machine.has(ip, 'eth0')) return `02:00:00:00:00:0${machine.number}`;
    return undefined;
  }

  async #restart(node: Node, kind: 'Quick' | 'WithoutApi'): Promise<void> {
    await this.#stop(node);
    const withoutApiMs = 1000 * (outageSeconds[kind] - outageSeconds.Quick);
    clock.after(1000 * outageSeconds.Quick, () => {
      if (this.nodes.get(node.machine.number) === node) void this.#start(node, withoutApiMs);
    });
  }

  async #stop(node: Node): Promise<void> {
    const stopped = node.process?.stop();
    let isStopped = false;
    void Promise.resolve(stopped).then(() => (isStopped = true));
    node.process = undefined;
    // A reconcile may be waiting for a timer.
    for (await idle(); !isStopped;) await clock.advance(100);
  }

  async #start(node: Node, withoutApiMs = 0): Promise<void> {
    const { machine, stateDirectory } = node;
    const { number } = machine;
    node.lastMessagesOf = new LastMessages();
    node.process = new DirectorProcess({
      world: this.world,
      machine,
      stateDirectory,
      peers: this.#openPeers(node),
      openSource: (options) => this.source.open(number, options, withoutApiMs),
      probe: (ip) => probedCondition(this.world, number, this.machineOf(ip)),
      reach: (ip) => {
        const target = this.machineOf(ip);
        return reaches(this.world, number, target) ? conditionOf(this.world, target) : 'Silent';
      },
      log: (level, message, keys) => {
        if (keys?.error !== undefined && keys.error.code === undefined) this.crash ??= keys.error;
        if (message.includes('please report')) this.crash ??= new Error(message);
        if (level !== 'debug' && keys?.reason === undefined)
          this.log(() => `n${number} ${message} ${JSON.stringify(keys ?? '')}`);
      },
    });
    node.process.start().catch((error) => (this.crash ??= error));
    await idle();
  }

  /** The first exception of the product. */
  crash: Error | undefined;

  #openPeers(node: Node) {
    const send = (bytes: Buffer) => {
      const kind = Object.keys(messageTags).find(
        (one) => messageTags[one] === bytes.toString('latin1', 0, 2),
      );
      for (const other of this.nodes.values())
        if (other !== node) other.lastMessagesOf.note(kind, nodeAddress(node.machine.number), bytes);
    };
    return {
      send,
      lastMessagesOf: (kind: string) => node.lastMessagesOf.list(kind),
      listen() {},
      setClusterDirectors() {},
    };
  }
}

function meddle({ ipvs }: Machine, kind: 'Once' | 'Rival'): void {
  const clear = () => {
    for (const { key: service, servers } of ipvs.services.values())
      for (const { key } of servers.values())
        ipvs.apply({ type: 'deleteRealServer', service, realServer: key });
  };
  clear();
  if (kind === 'Rival')
    for (let second = 1; second < outageSeconds.Rival; second++) clock.after(1000 * second + 500, clear);
}
