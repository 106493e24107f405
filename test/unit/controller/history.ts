/**
 * A cluster in memory that a controller decides about step by step: what tests of decisions are written in. Every change
 * gets the next resource version, as from an API server; statuses are stored when the test says so.
 */
import { parseResource, readVirtualServiceStatus, type ResourceKind, type VirtualAddressSpec } from '#api';
import { directorLabel, parserOf, type NodeRecord, type ResourceOf } from '#cluster';
import { compareText, formatTime, isEqualJson, type IpAddress } from '#base';
import { recordAddressChanges } from '../../../src/controller/status/address-events.ts';
import { addressPoolStatus } from '../../../src/controller/status/address-pool-status.ts';
import type { AddressOwner } from '../../../src/controller/stores/address-owner.ts';
import { StoredObjects, type ClusterView } from '../../../src/controller/stores/cluster-view.ts';
import { decide, type Decisions } from '../../../src/controller/decide.ts';
import { liveDirectors, listPossibleVipHolders } from '../../../src/controller/directors/live-directors.ts';
import type { LeaderState } from '../../../src/controller/addresses/leader-state.ts';
import { virtualServiceStatus } from '../../../src/controller/status/virtual-service-status.ts';
import type { AbsentDirector } from '../../../src/controller/directors/absent-directors.ts';
import type { StoreEntry } from '#kube';
import { IncrementalLeader } from './incremental-leader.ts';

type Kind = 'VirtualService' | 'RealServer' | 'RealServerSlice' | 'AddressPool' | 'Director';
type Raw = Readonly<Record<string, unknown>>;

interface HistoryOptions {
  readonly comparesParts?: boolean;
  readonly outdatedAtOnce?: number | undefined;
}

interface StoredObject {
  readonly kind: Kind;
  readonly key: string;
  readonly uid: string;
  readonly generation: number;
  readonly version: number;
  readonly createdMs: number;
  readonly spec: Raw;
  readonly status: Raw | undefined;
}

export interface DirectorReport {
  /** Default: everything up to now. */
  readonly through?: number | undefined;
  readonly releasing?: readonly string[];
  readonly releasingCount?: number;
  /** Addresses that another host has; `bound`: the director has them too. */
  readonly addressesInUse?: readonly { readonly ip: string; readonly bound: boolean }[];
  readonly refused?: readonly {
    readonly object: string;
    readonly reason: string;
    readonly message: string;
  }[];
  readonly vips?: number;
  /** Further fields of the status. */
  readonly more?: Raw;
}

export class History {
  readonly #objects = new Map<string, StoredObject>();
  readonly #entries = new Map<string, StoreEntry<unknown>>();
  readonly #nodes = new Map<string, NodeRecord>();
  #namespaces = new Map<string, Readonly<Record<string, string>>>();
  #version = 1;
  #observed = 1;
  #uids = 0;
  #state: LeaderState | undefined;
  #decisions: Decisions | undefined;
  #forms = this.#newForms();
  #incremental: IncrementalLeader | undefined;
  readonly #unreadable = new Set<string>();
  #records: ReadonlyMap<IpAddress, VirtualAddressSpec> = new Map();
  nowMs = Date.UTC(2026, 0, 1);
  absent: readonly AbsentDirector[] = [];
  /** Services and Gateways, by the key of the VirtualService that they own. */
  readonly owners = new Map<string, AddressOwner>();

  readonly #outdatedAtOnce: number | undefined;

  /** @param comparesParts whether the controller's partial decisions must agree too, which triples the time */
  constructor({ comparesParts = true, outdatedAtOnce }: HistoryOptions = {}) {
    this.#outdatedAtOnce = outdatedAtOnce;
    if (comparesParts) this.#incremental = new IncrementalLeader(outdatedAtOnce);
  }

  #newForms() {
    return {
      virtualServices: new StoredObjects<ResourceOf<'VirtualService'>>(),
      realServers: new StoredObjects<ResourceOf<'RealServer'>>(),
      addressPools: new StoredObjects<ResourceOf<'AddressPool'>>(),
    };
  }

  get version(): number {
    return this.#version;
  }

  put(kind: Kind, key: string, spec: Raw): void {
    const id = `${kind} ${key}`;
    this.#unreadable.delete(key);
    const last = this.#objects.get(id);
    this.#store({
      kind,
      key,
      uid: last?.uid ?? `uid-${++this.#uids}`,
      generation: (last?.generation ?? 0) + 1,
      version: 0,
      createdMs: last?.createdMs ?? this.nowMs,
      spec,
      status: last?.status,
    });
  }

  setStatus(kind: Kind, key: string, status: Raw): void {
    const object = this.#objects.get(`${kind} ${key}`);
    if (object === undefined) throw new Error(`there is no ${kind} ${key}`);
    this.#store({ ...object, status: JSON.parse(JSON.stringify(status)) as Raw });
  }

  /** A new version of a VirtualService that no parser takes, for a process that never saw another. */
  makeUnreadable(name: string, namespace = 'shop'): void {
    const key = `${namespace}/${name}`;
    this.#unreadable.add(key);
    this.#entries.delete(`VirtualService ${key}`);
    this.#observed = ++this.#version;
  }

  remove(kind: Kind, key: string): void {
    this.#version++;
    this.#unreadable.delete(key);
    if (kind === 'VirtualService') this.#observed = this.#version;
    this.#objects.delete(`${kind} ${key}`);
    this.#entries.delete(`${kind} ${key}`);
  }

  pool(name: string, addresses: readonly string[], more: Raw = { namespaces: ['*'], default: true }): void {
    this.put('AddressPool', name, { addresses, realServerCIDRs: ['10.9.0.0/16'], ...more });
  }

  /** With one port 80 unless the spec says otherwise. */
  service(name: string, spec: Raw = {}, namespace = 'shop'): void {
    this.put('VirtualService', `${namespace}/${name}`, { ports: [{ port: 80 }], ...spec });
  }

  /** A RealServer with a slice of pods that serve, and some that drain. */
  realServer(name: string, service: string, serving: number, draining = 0, namespace = 'shop'): void {
    const id = `${namespace}/${name}`;
    if (!this.#objects.has(`RealServer ${id}`))
      this.put('RealServer', id, {
        virtualServiceRef: { name: service },
        podSelector: { matchLabels: { app: name } },
      });
    const endpoints = Array.from({ length: serving + draining }, (_, i) => ({
      address: `10.8.0.${i + 1}`,
      phase: i < serving ? 'Serving' : 'Draining',
      podUID: `pod-${i}`,
    }));
    this.put('RealServerSlice', `${id}-1`, {
      virtualServiceName: service,
      realServerName: name,
      ports: [],
      endpoints,
    });
  }

  /** A director on a node that is ready, and what it reports. */
  director(name: string, report: DirectorReport = {}): void {
    if (!this.#nodes.has(name)) this.node(name);
    if (!this.#objects.has(`Director ${name}`)) this.put('Director', name, {});
    const through = String(report.through ?? this.#version);
    const { releasing = [], refused = [], addressesInUse = [] } = report;
    this.setStatus('Director', name, {
      nodeName: name,
      programmedThrough: {
        virtualServices: through,
        realServers: through,
        realServerSlices: through,
        addressPools: through,
      },
      releasing,
      addressesInUse: addressesInUse.map((one) => ({ ...one, hardwareAddress: '02:00:00:00:00:01' })),
      refused,
      ...report.more,
      counts: {
        virtualServices: 0,
        services: 0,
        realServers: 0,
        vips: report.vips ?? 1,
        releasing: report.releasingCount ?? releasing.length,
        drains: 0,
        refused: refused.length,
      },
    });
  }

  node(name: string, isReady = true): void {
    this.#nodes.set(name, {
      name,
      uid: `node-${name}`,
      addresses: [],
      internalAddresses: [],
      podCidrs: [],
      isReady,
      isUnschedulable: false,
      isDraining: false,
      labels: { [directorLabel]: '' },
    });
  }

  removeNode(name: string): void {
    this.#nodes.delete(name);
  }

  namespaceLabels(namespace: string, labels: Readonly<Record<string, string>>): void {
    this.#namespaces = new Map(this.#namespaces).set(namespace, labels);
  }

  /** Another process leads: it knows what is stored, and nothing else. */
  failOver(): void {
    this.#state = undefined;
    this.#decisions = undefined;
    this.#forms = this.#newForms();
    this.#incremental &&= new IncrementalLeader(this.#outdatedAtOnce);
  }

  /** The VirtualServices that the controller has looked at for the last decision. */
  get scope(): readonly string[] {
    return this.#incremental?.scope ?? [];
  }

  /** Decides once for the whole cluster, and stores nothing. The controller's partial decision must agree. */
  decide(): Decisions {
    const view = this.#view();
    const state = this.#state && {
      ...this.#state,
      allocations: {
        addresses: Object.fromEntries(sorted(Object.entries(this.#state.allocations.addresses))),
        marks: {},
      },
    };
    const decisions = decide(view, state, this.nowMs, this.absent);
    const directors = this.#of('Director');
    this.#incremental?.assertAgrees(decisions, view, {
      directors,
      nodes: this.#nodes,
      nowMs: this.nowMs,
      absent: this.absent,
    });
    this.#state = decisions.state;
    this.#decisions = decisions;
    return decisions;
  }

  /** Decides once. @returns the events about addresses that change */
  changes(): readonly string[] {
    const notes: string[] = [];
    const recorder = { record: ({ note }: { readonly note: string }) => void notes.push(note) };
    const last = this.#decisions;
    recordAddressChanges(recorder, this.#view(), { last, next: this.decide() });
    return notes;
  }

  /** Stores the statuses of a decision: of all objects, or of some. @returns how many were not so before. */
  write(decisions: Decisions, isWritten: (id: string) => boolean = () => true): number {
    let writes = 0;
    const now = formatTime(this.nowMs);
    for (const ip of decisions.state.unstored) {
      if (!isWritten(`VirtualAddress ${ip}`)) continue;
      this.setRecord(ip, decisions.state.allocations.addresses[ip]);
      writes++;
    }
    for (const [name, decision] of decisions.addressPools) {
      const stored = parserOf('AddressPool')(this.#raw('AddressPool', name)).status;
      const conditions = (stored?.['conditions'] ?? []) as never;
      if (isWritten(`AddressPool ${name}`))
        writes += this.#writeStatus('AddressPool', name, addressPoolStatus(decision, { conditions }, now));
    }
    for (const [key, decision] of decisions.virtualServices) {
      // As the shell does it: no status names an address before its record is stored.
      const isStored = ({ ip }: { readonly ip: IpAddress }) =>
        isEqualJson(this.#records.get(ip), decisions.state.allocations.addresses[ip]);
      if (decision.assignment?.addresses.every(isStored) === false) continue;
      const stored = readVirtualServiceStatus(parserOf('VirtualService')(this.#raw('VirtualService', key)));
      if (isWritten(`VirtualService ${key}`))
        writes += this.#writeStatus('VirtualService', key, virtualServiceStatus(decision, stored, now));
    }
    return writes;
  }

  /** @returns what brings the cluster back to what it is now, with statuses or without; another process leads then. */
  backUp(): (hasStatuses: boolean) => void {
    const objects = [...this.#objects.values()].filter(({ kind }) => kind !== 'Director');
    const records = this.#records;
    return (hasStatuses) => {
      for (const { kind, key } of this.#objects.values()) if (kind !== 'Director') this.remove(kind, key);
      for (const object of objects) this.#store({ ...object, ...(hasStatuses ? {} : { status: undefined }) });
      this.#records = records;
      this.failOver();
    };
  }

  /** Stores the VirtualAddress of an address, or deletes it. */
  setRecord(ip: string, record: VirtualAddressSpec | undefined): void {
    const records = new Map(this.#records);
    if (record === undefined) records.delete(ip as IpAddress);
    else records.set(ip as IpAddress, JSON.parse(JSON.stringify(record)) as VirtualAddressSpec);
    this.#records = records;
    this.#version++;
  }

  /** The VirtualAddress objects, by address. */
  get storedRecords(): ReadonlyMap<IpAddress, VirtualAddressSpec> {
    return this.#records;
  }

  /** Whether a director is known to have served an address for a VirtualService. */
  isServed(ip: string, owner: string): boolean {
    const holders = this.#records.get(ip as IpAddress)?.holders ?? [];
    return holders.some(({ namespace, name, served }) => `${namespace}/${name}` === owner && served === true);
  }

  /** `shop/web`, and `shop/web released` for one that has it no more, by address. */
  get records(): Readonly<Record<string, readonly string[]>> {
    const describe = ({ namespace, name, releasedAt }: VirtualAddressSpec['holders'][number]) =>
      `${namespace}/${name}${releasedAt === undefined ? '' : ' released'}`;
    return Object.fromEntries([...this.#records].map(([ip, { holders }]) => [ip, holders.map(describe)]));
  }

  /** Decides and writes until nothing changes any more, with every director following at once. */
  settle({
    directors = [],
    report,
  }: { readonly directors?: readonly string[]; readonly report?: DirectorReport } = {}): Decisions {
    for (let round = 0; round < 20; round++) {
      for (const name of directors) this.director(name, report);
      const decisions = this.decide();
      const writes = this.write(decisions);
      if (writes === 0 && (decisions.wakeAtMs ?? Infinity) > this.nowMs) return this.decide();
    }
    throw new Error('does not settle');
  }

  /** The status as it is stored. */
  status(name: string, namespace = 'shop') {
    return readVirtualServiceStatus(
      parserOf('VirtualService')(this.#raw('VirtualService', `${namespace}/${name}`)),
    );
  }

  poolStatus(name: string): Raw {
    return this.#objects.get(`AddressPool ${name}`)?.status ?? {};
  }

  /** `True Ready`, by type; what is not there is undefined. */
  condition(name: string, type: string, namespace = 'shop'): string | undefined {
    const found = this.status(name, namespace).conditions.find((condition) => condition.type === type);
    return found && `${found.status} ${found.reason}`;
  }

  vips(name: string, namespace = 'shop'): readonly string[] {
    return this.status(name, namespace).addresses.map(({ ip }) => ip);
  }

  #writeStatus(kind: Kind, key: string, status: object): number {
    const plain = JSON.parse(JSON.stringify(status)) as Raw;
    if (JSON.stringify(this.#objects.get(`${kind} ${key}`)?.status) === JSON.stringify(plain)) return 0;
    this.setStatus(kind, key, plain);
    return 1;
  }

  #store(object: StoredObject): void {
    const id = `${object.kind} ${object.key}`;
    const stored = { ...object, version: ++this.#version };
    if (object.kind === 'VirtualService') this.#observed = this.#version;
    this.#objects.set(id, stored);
    const raw = this.#raw(object.kind, object.key);
    const parsed = parseResource(raw);
    if (!parsed.ok) throw new Error(parsed.problems.map(({ message }) => message).join('; '));
    this.#entries.set(id, {
      key: object.key,
      uid: object.uid,
      resourceVersion: String(this.#version),
      object: parsed.resource,
    });
  }

  #raw(kind: Kind, key: string) {
    const object = this.#objects.get(`${kind} ${key}`);
    if (object === undefined) throw new Error(`there is no ${kind} ${key}`);
    const [namespace, name] = key.includes('/') ? key.split('/') : [undefined, key];
    const owner = kind === 'VirtualService' ? this.owners.get(key) : undefined;
    const reference = { apiVersion: 'v1', kind: owner?.kind, name: owner?.name, uid: key, controller: true };
    return {
      apiVersion: 'networking.lvs-operator.io/v1alpha1',
      kind,
      metadata: {
        name: name ?? '',
        ...(namespace === undefined ? {} : { namespace }),
        uid: object.uid,
        generation: object.generation,
        creationTimestamp: formatTime(object.createdMs),
        ...(owner && { ownerReferences: [reference] }),
      },
      spec: object.spec,
      ...(object.status === undefined ? {} : { status: object.status }),
    };
  }

  #of<K extends Kind & ResourceKind>(kind: K): StoreEntry<ResourceOf<K>>[] {
    return sorted(this.#entries)
      .filter(([id]) => id.startsWith(`${kind} `))
      .map(([, entry]) => entry as StoreEntry<ResourceOf<K>>);
  }

  #view(): ClusterView {
    const directors = this.#of('Director').map(({ object }) => object);
    return {
      virtualServices: this.#forms.virtualServices.replaceAll(this.#of('VirtualService')),
      realServers: this.#forms.realServers.replaceAll(this.#of('RealServer')),
      addressPools: this.#forms.addressPools.replaceAll(this.#of('AddressPool')),
      realServerSlices: this.#of('RealServerSlice'),
      directors: liveDirectors(directors, this.#nodes),
      possibleHolders: listPossibleVipHolders(directors, this.#nodes),
      namespaceLabels: this.#namespaces,
      facts,
      version: String(this.#observed),
      unreadableServices: this.#unreadable,
      addressOwners: sorted(this.owners).map(([, owner]) => owner),
      virtualAddresses: new Map(sorted(this.#records)),
    };
  }
}

function sorted<Entry extends readonly [string, unknown]>(entries: Iterable<Entry>): Entry[] {
  return [...entries].toSorted(([a], [b]) => compareText(a, b));
}

const facts: ClusterView['facts'] = {
  ownAddresses: [],
  uplinks: [],
  unavailableSchedulers: [],
  reservedCidrs: [],
  cluster: { nodeAddresses: [], podCidrs: [], serviceCidrs: [], apiServerAddresses: [] },
};
