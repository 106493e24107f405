import {
  apiVersion,
  hasAdvisedWeights,
  readAddressPoolStatus,
  requeueWhenStalled,
  findUnmetReadyCondition,
  withReconcilingOrStalled,
  type AddressPoolConditionType,
  type AddressPoolResource,
  type Condition,
  type UndatedCondition,
  type VirtualServiceConditionType,
  type VirtualServiceResource,
} from '#api';
import { formatTime, type Clock, type IpAddress, type ObjectKey } from '#base';
import { addressPoolType, gatewayType, isOwnerOfType, serviceType, virtualServiceType } from '#cluster';
import type { KubeObject, ResourceType, StatusWriter, StoreEntry, WorkResult } from '#kube';
import type { WeightStatus } from '../weights/weight-loop.ts';
import { addressPoolStatus } from './address-pool-status.ts';
import { mergeConditions } from '../conditions.ts';
import type { ControllerKinds, UnreadableKinds } from '../stores/controller-stores.ts';
import type { Decisions } from '../decide.ts';
import type { AddressRecordWriter } from '../addresses/record-writer.ts';
import { storedStatus } from '../addresses/stored-status.ts';
import type { ConditionEvents } from './condition-events.ts';
import { readUnparsedStatus } from '../stores/unreadable-objects.ts';
import { virtualServiceStatus } from './virtual-service-status.ts';

export interface StatusReconcilerOptions {
  readonly kinds: Pick<ControllerKinds, keyof UnreadableKinds>;
  /** The raw objects that cannot be parsed, by kind. */
  readonly unreadable: UnreadableKinds;
  readonly statusWriter: StatusWriter;
  readonly addressRecords: Pick<AddressRecordWriter, 'isStored'>;
  readonly events: ConditionEvents;
  readonly clock: Clock;
  /** Always the newest decisions. */
  readonly decisions: Pick<Decisions, 'virtualServices' | 'addressPools'>;
  /** Whether lvs-operator is being uninstalled. */
  readonly isUninstalling: () => boolean;
  /** Returns the API server's error if it has rejected the write of the record (VirtualAddress) of an address. */
  readonly getAddressRecordRejection: (ip: IpAddress) => string | undefined;
  /** Returns the API server's error if it has rejected the write of a RealServerSlice of a VirtualService. */
  readonly getSliceRejection: (key: ObjectKey) => string | undefined;
  /** Whether a VirtualService has endpoints, or may still get some from RealServers that were not reconciled yet. */
  readonly expectsEndpoints: (key: ObjectKey) => boolean;
  /**
   * The state of a VirtualService's load-based weights, for the condition WeightsFromLoad. If undefined, the stored
   * condition stays.
   */
  readonly weightStatusOf: (key: ObjectKey) => WeightStatus | undefined;
}

type DesiredCondition<Type extends string> = Omit<UndatedCondition<Type>, 'observedGeneration'>;

function unreadableConditions(
  why: string,
): readonly DesiredCondition<AddressPoolConditionType & VirtualServiceConditionType>[] {
  const reason = 'Invalid';
  const message = `This version of lvs-operator cannot read it: ${why}`;
  return [
    { type: 'Ready', status: 'False', reason, message },
    { type: 'Accepted', status: 'False', reason, message },
  ];
}

/**
 * Returns the conditions for an address whose record (VirtualAddress) the API server does not store. An address is
 * never published without its record, because two VirtualServices could then get it.
 */
function notStoredConditions(why: string): readonly DesiredCondition<VirtualServiceConditionType>[] {
  const reason = 'AddressNotStored';
  const message = `The API server does not store the owner of the address, so directors do not serve it: ${why}`;
  return [
    { type: 'Ready', status: 'False', reason, message },
    { type: 'AddressAssigned', status: 'False', reason, message },
  ];
}

/** The shortest time between two status writes of an AddressPool. Its counts change with every new Service. */
const poolIntervalMs = 1000;

/** The longest time that the first status of a VirtualService waits for its endpoints. */
const endpointsWaitMs = 3000;

const done: WorkResult = { kind: 'done' };

interface WrittenStatus {
  /** Monotonic. */
  readonly atMs: number;
  readonly uid: string;
  /** The version in the store at the time of our write. */
  readonly baseVersion: string;
  readonly conditions: readonly Condition[];
}

/** Writes the decided statuses, and records events for changed conditions. */
export class StatusReconciler {
  readonly #options: StatusReconcilerOptions;
  /** Statuses that were written and may not be in the store yet. The next change is compared with them. */
  readonly #written = new Map<string, WrittenStatus>();
  /** Since when each first status waits for endpoints. Monotonic. */
  readonly #waitingSince = new Map<ObjectKey, number>();

  constructor(options: StatusReconcilerOptions) {
    this.#options = options;
  }

  async virtualService(key: ObjectKey, signal: AbortSignal): Promise<WorkResult> {
    const afterMs = this.#waitForEndpointsMs(key);
    if (afterMs > 0) return { kind: 'again', afterMs };
    const { store } = this.#options.kinds.virtualServices;
    if (store.malformed.has(key)) await this.reportUnreadable('virtualServices', key, signal);
    else if (store.entry(key) === undefined) this.#forget(virtualServiceType, key);
    else return this.#writeVirtualService(key, signal);
    return done;
  }

  /**
   * Returns how long the first status still waits for endpoints. Directors serve an address once the status names it.
   * If the endpoints follow a moment later, the first clients are refused, and the status has to be written twice.
   */
  #waitForEndpointsMs(key: ObjectKey): number {
    const { kinds, decisions, expectsEndpoints, clock } = this.#options;
    const virtualService = kinds.virtualServices.store.get(key);
    const decision = decisions.virtualServices.get(key);
    const isFirst =
      virtualService !== undefined && storedStatus(virtualService).status.observedGeneration === undefined;
    const lacksEndpoints = decision?.assignment !== undefined && decision.endpoints.realServers === 0;
    if (!isFirst || !lacksEndpoints || !expectsEndpoints(key)) {
      this.#waitingSince.delete(key);
      return 0;
    }
    const nowMs = clock.monotonicMs();
    const sinceMs = this.#waitingSince.get(key) ?? nowMs;
    this.#waitingSince.set(key, sinceMs);
    return sinceMs + endpointsWaitMs - nowMs;
  }

  async #writeVirtualService(key: ObjectKey, signal: AbortSignal): Promise<WorkResult> {
    const entry = this.#options.kinds.virtualServices.store.entry(key);
    const decision = this.#options.decisions.virtualServices.get(key);
    // The object is newer than the decision, and another decision follows.
    if (entry === undefined || decision?.uid !== entry.uid) return done;
    const { addressRecords, getAddressRecordRejection, getSliceRejection } = this.#options;
    const unstored = (decision.assignment?.addresses ?? []).filter(({ ip }) => !addressRecords.isStored(ip));
    const rejection = unstored
      .map(({ ip }) => getAddressRecordRejection(ip))
      .find((message) => message !== undefined);
    if (rejection !== undefined) {
      const { uid, resourceVersion, object } = entry;
      const stored = { metadata: { ...object.metadata, uid, resourceVersion }, status: object.status };
      return this.#writeConditions(virtualServiceType, stored, notStoredConditions(rejection), signal);
    }
    // Address records are written first. After the last one, this status is enqueued again.
    if (unstored.length > 0) return done;
    const stored = storedStatus(entry.object).status;
    const conditions = this.#latestConditions(virtualServiceType, entry, stored.conditions);
    const weights = hasAdvisedWeights(entry.object.spec)
      ? (this.#options.weightStatusOf(key) ?? 'unknown')
      : undefined;
    const status = virtualServiceStatus(decision, { conditions }, this.#now, {
      weights,
      metadata: entry.object.metadata,
      getSliceRejection: getSliceRejection(key),
      realServers: this.#options.kinds.realServers.store.byIndex('virtualService', key),
    });
    await this.#write(virtualServiceType, entry, { before: conditions, status, signal });
    return requeueWhenStalled(status.conditions, this.#now);
  }

  async addressPool(name: string, signal: AbortSignal): Promise<WorkResult> {
    const { atMs = -Infinity } = this.#written.get(`${addressPoolType.plural}/${name}`) ?? {};
    const afterMs = atMs + poolIntervalMs - this.#options.clock.monotonicMs();
    if (afterMs > 0) return { kind: 'again', afterMs };
    await this.#writePool(name, signal);
    return done;
  }

  async #writePool(name: string, signal: AbortSignal): Promise<void> {
    if (this.#options.kinds.addressPools.store.malformed.has(name))
      return this.reportUnreadable('addressPools', name, signal);
    const entry = this.#options.kinds.addressPools.store.entry(name);
    const decision = this.#options.decisions.addressPools.get(name);
    if (entry === undefined) return this.#forget(addressPoolType, name);
    if (decision?.uid !== entry.uid) return;
    const stored = readAddressPoolStatus(entry.object);
    const conditions = this.#latestConditions(addressPoolType, entry, stored.conditions);
    const status = addressPoolStatus(decision, { conditions }, this.#now, this.#options.isUninstalling());
    await this.#write(addressPoolType, entry, { before: conditions, status, signal });
  }

  /**
   * Reports that the newest version cannot be parsed. The last version that could be parsed stays in force, so the rest
   * of the status stays.
   */
  async reportUnreadable(kind: keyof UnreadableKinds, key: ObjectKey, signal: AbortSignal): Promise<void> {
    const { type, store } = this.#options.kinds[kind];
    const problem = store.malformed.get(key);
    const object = problem && this.#options.unreadable[kind].get(problem);
    // If the raw object is missing, there is a newer version, and its event will follow.
    if (problem === undefined || object === undefined) return;
    await this.#writeConditions(type, object, unreadableConditions(problem.message), signal);
  }

  /** Writes only these conditions, and preserves the rest of the status. */
  async #writeConditions(
    type: ResourceType,
    object: Pick<KubeObject, 'metadata'> & { readonly status?: unknown },
    given: readonly DesiredCondition<string>[],
    signal: AbortSignal,
  ): Promise<WorkResult> {
    const { name, namespace, uid, resourceVersion, generation } = object.metadata;
    if (uid === undefined || resourceVersion === undefined) return done;
    const { conditions: stored } = readUnparsedStatus(object);
    const observed = typeof generation === 'number' ? { observedGeneration: generation } : {};
    const desired = given.map((desiredCondition) => ({ ...desiredCondition, ...observed }));
    const others = stored.filter(
      (condition) => !desired.some(({ type: desiredType }) => desiredType === condition.type),
    );
    const now = this.#now;
    const merged = mergeConditions(stored, [...desired, ...others], now);
    const conditions = withReconcilingOrStalled(merged, findUnmetReadyCondition(merged), { stored, now });
    const metadata = { name, ...(namespace === undefined ? {} : { namespace }), uid, resourceVersion };
    const status = { ...(object['status'] as object | undefined), ...observed, conditions };
    const subject = { type, metadata, status: object['status'] };
    await this.#options.statusWriter.write(subject, status, signal);
    return requeueWhenStalled(conditions, now);
  }

  get #now(): string {
    return formatTime(this.#options.clock.wallMs());
  }

  /**
   * Returns the conditions that we last wrote if the store does not have that write yet, and otherwise the stored ones.
   */
  #latestConditions(
    type: ResourceType,
    entry: StoreEntry<unknown>,
    stored: readonly Condition[],
  ): readonly Condition[] {
    const last = this.#written.get(`${type.plural}/${entry.key}`);
    return last?.uid === entry.uid && last.baseVersion === entry.resourceVersion ? last.conditions : stored;
  }

  async #write(
    type: ResourceType,
    entry: StoreEntry<VirtualServiceResource | AddressPoolResource>,
    {
      before,
      status,
      signal,
    }: {
      readonly before: readonly Condition[];
      readonly status: { readonly conditions: readonly Condition[] };
      readonly signal: AbortSignal;
    },
  ): Promise<void> {
    const { key, uid, resourceVersion, object } = entry;
    const { name } = object.metadata;
    const namespace = 'namespace' in object.metadata ? { namespace: object.metadata.namespace } : {};
    const metadata = { name, ...namespace, uid, resourceVersion };
    const { statusWriter, events } = this.#options;
    const outcome = await statusWriter.write({ type, metadata, status: object.status }, status, signal);
    if (outcome !== 'written') return;
    this.#written.set(`${type.plural}/${key}`, {
      atMs: this.#options.clock.monotonicMs(),
      uid,
      baseVersion: resourceVersion,
      conditions: status.conditions,
    });
    const regarding = { apiVersion, kind: type.kind, name, ...namespace, uid };
    events.record(regarding, before, status.conditions);
    const owner = 'controller' in object.metadata ? object.metadata.controller : undefined;
    // The user looks for events on the owning Service or Gateway.
    if (isOwnerOfType(serviceType, owner) || isOwnerOfType(gatewayType, owner))
      events.record({ ...namespace, ...owner }, before, status.conditions.map(forOwner));
  }

  #forget(type: ResourceType, key: ObjectKey): void {
    this.#written.delete(`${type.plural}/${key}`);
    this.#options.statusWriter.forget(type, key);
  }
}

/**
 * Adapts a condition for an event on the owning Service or Gateway. Its user writes no RealServer, and so cannot follow
 * advice about one.
 */
function forOwner(condition: Condition): Condition {
  return condition.reason === 'NoRealServers' ? { ...condition, message: 'It has no endpoints.' } : condition;
}
