/** Where directors get their objects: a folder, or a cluster with the controller's real decisions. */
import { readVirtualServiceStatus } from '#api';
import { evaluateRemoval, formatTime, isEqualJson, objectKey } from '#base';
import { computeClusterFacts, directorLabel, parseNode } from '#cluster';
import { groupResources } from '#manifests';
import { decide } from '../../src/controller/decide.ts';
import { liveDirectors, listPossibleVipHolders } from '../../src/controller/directors/live-directors.ts';
import { virtualServiceStatus } from '../../src/controller/status/virtual-service-status.ts';
import { StoredObjects } from '../../src/controller/stores/cluster-view.ts';
import { KubeSource } from '../../src/director/source/kube-source.ts';
import { Store } from '../../src/lib/kube/store.ts';
import { toParsed } from '../support/parsed.ts';
import { clock } from './clock.ts';
import { backupMachine, nodeAddress, type World } from './world.ts';

const ignore = (): void => {};
const maintenanceOf = ({ directors }: World, number: number) => ({
  generation: 1,
  maintenance: { drain: directors[number - 1].isDrained },
});

/** All objects of an edit arrive together. They have no age, so their names decide their order. */
export class Folder {
  readonly #objects = new Map<string, object>();
  readonly #listeners = new Set<() => void>();
  #world: World;
  #view: object | undefined;

  write(id: string, object: object | undefined): void {
    if (object === undefined) this.#objects.delete(id);
    else this.#objects.set(id, { resource: toParsed(object) });
    this.#view = undefined;
  }

  follow(world: World): void {
    this.#world = world;
    for (const listener of this.#listeners) listener();
  }

  open(number: number, { onChange }) {
    const readOwn = () => maintenanceOf(this.#world, number);
    this.#listeners.add(onChange);
    return {
      current: () => (this.#view ??= this.#read()),
      get ownDirector() {
        return readOwn();
      },
      locate: ignore,
      fileOf: ignore,
      close: () => this.#listeners.delete(onChange),
    };
  }

  #read() {
    return {
      resources: groupResources(this.#objects.values()),
      problems: [],
      status: { description: 'a folder', isComplete: true },
      condition: { type: 'ManifestsRead', status: 'True', reason: 'Read', message: '' },
      isComplete: true,
      heldRemovals: 0,
    };
  }
}

const kindNames = {
  VirtualService: 'virtualServices',
  RealServer: 'realServers',
  RealServerSlice: 'realServerSlices',
  AddressPool: 'addressPools',
};
const watchedKinds = [
  ...Object.values(kindNames),
  ...'virtualAddresses nodes bgpPeers namespaces serviceCidrs apiServerSlices ownDirector'.split(' '),
];

export class Cluster {
  /** The entries of each kind, by key. */
  readonly #kinds = Object.fromEntries(watchedKinds.map((name) => [name, new Map()]));
  readonly #watchers = new Set<Record<string, { store: Store }>>();
  readonly #forms = Object.fromEntries(watchedKinds.map((name) => [name, new StoredObjects()]));
  readonly #listReports: () => readonly object[];
  #version = 1;
  #decidedVersion = 0;
  #decisions: ReturnType<typeof decide> | undefined;
  #nodeFacts: string | undefined;
  facts: ReturnType<typeof computeClusterFacts>;

  constructor(listReports: () => readonly object[]) {
    this.#listReports = listReports;
  }

  write(id: string, object: object | undefined): void {
    const [kind, key] = id.split(' ');
    const before = this.#kinds[kindNames[kind]].get(key)?.object;
    const { uid = `uid-${this.#version}`, generation = 0 } = before?.metadata ?? {};
    const { creationTimestamp = formatTime(clock.nowMs) } = before?.metadata ?? {};
    const metadata = { ...object?.metadata, uid, generation: generation + 1, creationTimestamp };
    const status = before?.status && { status: before.status };
    this.#put(kindNames[kind], key, object && { ...toParsed({ ...object, metadata }), ...status });
  }

  #put(kind: string, key: string, object: object | undefined, watchers = this.#watchers): void {
    const uid = (object ?? this.#kinds[kind].get(key)?.object)?.metadata?.uid ?? key;
    const entry = { key, uid, resourceVersion: String(++this.#version), object };
    if (object === undefined) this.#kinds[kind].delete(key);
    else this.#kinds[kind].set(key, entry);
    for (const {
      [kind]: { store },
    } of watchers)
      if (object === undefined) store.remove(key, uid, entry.resourceVersion);
      else store.put(entry);
  }

  /** Writes the Nodes and the specs of the Directors. */
  follow(world: World): void {
    const text = JSON.stringify(world.directors.map(({ isOn, isDrained }) => [isOn, isDrained]));
    if (text === this.#nodeFacts) return;
    this.#nodeFacts = text;
    for (let number = 1; number <= backupMachine; number++) {
      const [name, director] = [`n${number}`, world.directors[number - 1]];
      const node = parseNode({
        metadata: { name, uid: name, labels: director ? { [directorLabel]: 'true' } : {} },
        spec: { podCIDRs: [`10.244.${number}.0/24`] },
        status: {
          addresses: [{ type: 'InternalIP', address: nodeAddress(number) }],
          conditions: [{ type: 'Ready', status: director?.isOn === false ? 'False' : 'True' }],
        },
      });
      if (!isEqualJson(node, this.#kinds.nodes.get(name)?.object)) this.#put('nodes', name, node);
      const own = [...this.#watchers].filter((one) => one.name === name);
      if (director) this.#put('ownDirector', name, { spec: maintenanceOf(world, number) }, own);
    }
    const nodes = [...this.#kinds.nodes.values()].map(({ object }) => object);
    this.facts = computeClusterFacts({ nodes, serviceCidrs: [], apiServerSlices: [] });
  }

  /** @param afterMs how long the API server is out of reach */
  open(number: number, options: object, afterMs = 0): KubeSource {
    const onListenerError = (error) => {
      throw error;
    };
    const openKind = () => ({ store: new Store({ onListenerError }), type: {}, health: { kind: 'healthy' } });
    const kinds = {
      name: `n${number}`,
      ...Object.fromEntries(watchedKinds.map((name) => [name, openKind()])),
    };
    const connect = () => {
      for (const kind of watchedKinds) this.#list(kinds, kind);
      this.#watchers.add(kinds);
    };
    const cancel = afterMs === 0 ? connect() : clock.after(afterMs, connect);
    const { name: _name, ownDirector, ...watched } = kinds;
    const source = new KubeSource({ ...options, kinds: watched, ownDirector, clock, timers: clock });
    const close = source.close.bind(source);
    source.close = () => (cancel?.(), this.#watchers.delete(kinds), close());
    return source;
  }

  #list(watcher, kind: string, more = {}): void {
    const entries = new Map(
      [...this.#kinds[kind]].filter(([key]) => kind !== 'ownDirector' || key === watcher.name),
    );
    const resourceVersion = String(this.#version);
    watcher[kind].store.replace({
      resourceVersion,
      entries,
      malformed: new Map(),
      isComplete: true,
      ...more,
    });
  }

  /** One list of VirtualServices is empty, as from an API server that has just started. */
  listNothing(): void {
    const removed = new Set(this.#kinds.virtualServices.keys());
    const list = {
      removed,
      knownCount: removed.size,
      listedCount: 0,
      requestedMs: clock.nowMs,
      nowMs: clock.nowMs,
    };
    const more = { entries: new Map(), heldRemovals: evaluateRemoval(list, undefined)?.keys };
    for (const watcher of this.#watchers) this.#list(watcher, 'virtualServices', more);
    clock.after(5000, () => this.#watchers.forEach((watcher) => this.#list(watcher, 'virtualServices')));
  }

  /** Lets the controller assign addresses and ports, if anything may have changed for that. */
  assign(): void {
    const decided = [...(this.#decisions?.virtualServices.values() ?? [])];
    const isWaiting = decided.some(({ acceptance }) => acceptance.kind === 'waiting');
    if (this.#decidedVersion === this.#version && !isWaiting && !(this.#decisions.wakeAtMs <= clock.nowMs))
      return;
    const { state, virtualServices } = this.#decide();
    for (const ip of state.unstored) {
      const spec = state.allocations.addresses[ip];
      this.#put('virtualAddresses', ip, spec && { metadata: { name: ip }, spec });
    }
    for (const [key, decision] of virtualServices) {
      const { object } = this.#kinds.virtualServices.get(key);
      const { addresses = [], ports = [] } = decision.assignment ?? {};
      const status = JSON.parse(JSON.stringify({ addresses, ports }));
      if (!isEqualJson(status, object.status)) this.#put('virtualServices', key, { ...object, status });
    }
    this.#decidedVersion = this.#version;
  }

  /** The condition `Ready` of each VirtualService, by its name. */
  readReady(): ReadonlyMap<string, { isReady: boolean; why: string }> {
    const { virtualServices } = this.#decide();
    return new Map(
      [...virtualServices].map(([key, decision]) => {
        const { object } = this.#kinds.virtualServices.get(key);
        const { conditions } = virtualServiceStatus(
          decision,
          readVirtualServiceStatus(object),
          formatTime(clock.nowMs),
        );
        const { status, reason, message } = conditions.find(({ type }) => type === 'Ready');
        return [object.metadata.name, { isReady: status === 'True', why: `${reason}: ${message}` }];
      }),
    );
  }

  #decide() {
    const take = (kind: string) => this.#forms[kind].replaceAll([...this.#kinds[kind].values()]);
    const directors = this.#listReports().map((status) => ({
      metadata: { name: status.nodeName },
      spec: {},
      status: JSON.parse(JSON.stringify(status)),
    }));
    const nodes = { get: (name: string) => this.#kinds.nodes.get(name)?.object };
    const view = {
      virtualServices: take('virtualServices'),
      realServers: take('realServers'),
      addressPools: take('addressPools'),
      realServerSlices: [...this.#kinds.realServerSlices.values()],
      virtualAddresses: new Map(
        [...this.#kinds.virtualAddresses].map(([ip, { object }]) => [ip, object.spec]),
      ),
      directors: liveDirectors(directors, nodes),
      possibleHolders: listPossibleVipHolders(directors, nodes),
      namespaceLabels: new Map(),
      facts: {
        ownAddresses: [],
        uplinks: [],
        unavailableSchedulers: [],
        reservedCidrs: [],
        cluster: this.facts,
      },
      version: String(this.#version),
      unreadableServices: new Set(),
      addressOwners: [],
    };
    return (this.#decisions = decide(view, this.#decisions?.state, clock.nowMs));
  }
}

export const idOf = ({ kind, metadata }): string => `${kind} ${objectKey(metadata)}`;
