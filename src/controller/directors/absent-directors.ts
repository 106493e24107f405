import {
  findUnmetReadyCondition,
  listNodePoolAddresses,
  type AddressPoolResource,
  type DirectorResource,
} from '#api';
import { compareText, isEqualJson, harmlessReasons } from '#base';
import { isDirectorNode, type DirectorPodRecord, type NodeRecord } from '#cluster';
import type { ReadableStore, StoreEntry } from '#kube';
import { describeAbsenceCause, isMarkedAbsent, type AbsenceCause } from './absence-cause.ts';
import { compareVersions, statusOfDirector, type ProgrammedKind } from './live-directors.ts';

/** A node that should run a director but has no working one. */
export interface AbsentDirector {
  readonly node: string;
  readonly reason: AbsenceCause['kind'];
  /** What is wrong and what to do. The text is stable while the problem lasts. */
  readonly message: string;
  /**
   * Set if it gets no clients: a user has drained it, although it cannot confirm that, or it has never run and so has
   * no VIP.
   */
  readonly isUnused?: true;
}

/** Whether lvs-operator is being uninstalled, so that the director pods run the cleanup. */
export function isUninstalling(absent: readonly AbsentDirector[]): boolean {
  return absent.some(({ reason }) => reason === 'Withdrawn');
}

/** `changedVersion` is the resource version of the last change in a store. */
export interface DirectorStores extends Readonly<
  Record<ProgrammedKind, Pick<ReadableStore<unknown>, 'changedVersion'>>
> {
  readonly nodes: Pick<ReadableStore<NodeRecord>, 'values'>;
  readonly addressPools: Pick<ReadableStore<AddressPoolResource>, 'changedVersion' | 'values'>;
  readonly directors: Pick<ReadableStore<DirectorResource>, 'entry'>;
  /** Undefined if directors do not run as pods. */
  readonly pods: Pick<ReadableStore<DirectorPodRecord>, 'values'> | undefined;
  /** Whether some VirtualService has the reason `DirectorAbsent`. */
  readonly isAbsenceReported: () => boolean;
}

/** The grace period before a director counts as absent. An upgrade replaces one within seconds. */
const gracePeriodMs = 30_000;
/**
 * The grace period for a silent director, which no longer reports the newest objects. It is longer, because a director
 * retries a failed status write within 30 seconds.
 */
const silentGraceMs = 45_000;
/**
 * The grace period for a joining node, which must first set up its network and pull images. It equals the time for
 * which a director's missing first report (`NoReport`) counts as harmless.
 */
const joiningGraceMs = harmlessReasons.NoReport.seconds * 1000;
/** A crash-looping director runs briefly, so it counts as recovered only after running this long. */
const recoveredMs = 20_000;

interface TrackedFault {
  readonly fault: AbsenceCause;
  readonly sinceMs: number;
  /** When the director started running again after a crash. */
  readonly runningSinceMs: number | undefined;
  /** The resource version of the Director. A newer one proves that the director works. */
  readonly directorVersion: string | undefined;
  /** Whether the controller has marked the Director object as absent in its conditions. */
  readonly hasAbsenceMark: boolean;
  /**
   * The kind of fault that the director has disproved by overwriting the controller's mark in its status. That fault is
   * not reported again while it lasts.
   */
  readonly refutedKind: AbsenceCause['kind'] | undefined;
}

const programmedKinds: readonly ProgrammedKind[] = [
  'virtualServices',
  'realServers',
  'realServerSlices',
  'addressPools',
];

/**
 * Finds the nodes without a working director. Directors send no heartbeats, so this relies on the node, the director's
 * pod, and whether the director reports the newest objects.
 */
export class AbsentDirectors {
  readonly #stores: DirectorStores;
  #faults: ReadonlyMap<string, TrackedFault> = new Map();
  #lastAbsent: readonly AbsentDirector[] = [];
  #hasChecked = false;

  constructor(stores: DirectorStores) {
    this.#stores = stores;
  }

  /**
   * @param nowMs monotonic
   * @returns `absent`, sorted by node and identical while unchanged, and `wakeInMs`, the delay until the next check
   */
  check(nowMs: number): {
    readonly absent: readonly AbsentDirector[];
    readonly wakeInMs: number | undefined;
  } {
    const pods = [...(this.#stores.pods?.values() ?? [])];
    const faults = new Map<string, TrackedFault>();
    const absent: AbsentDirector[] = [];
    const deadlinesMs: number[] = [];
    for (const node of this.#stores.nodes.values()) {
      if (!isDirectorNode(node)) continue;
      const { name } = node;
      const entry = this.#stores.directors.entry(name);
      const nodePods = pods.filter(({ nodeName }) => nodeName === name);
      const tracked = this.#trackFault(node, { entry, pods: nodePods, nowMs });
      if (tracked === undefined) continue;
      faults.set(name, tracked);
      if (tracked.refutedKind === tracked.fault.kind) continue;
      const { fault, sinceMs, runningSinceMs } = tracked;
      const dueMs = sinceMs + gracePeriodFor(fault, entry !== undefined);
      if (dueMs > nowMs) deadlinesMs.push(dueMs);
      else
        absent.push({
          node: name,
          reason: fault.kind,
          message: describeAbsenceCause(name, fault),
          ...((entry === undefined || entry.object.spec.maintenance?.drain === true) && { isUnused: true }),
        });
      if (runningSinceMs !== undefined) deadlinesMs.push(runningSinceMs + recoveredMs);
    }
    this.#faults = faults;
    this.#hasChecked = true;
    absent.sort((a, b) => compareText(a.node, b.node));
    if (!isEqualJson(absent, this.#lastAbsent)) this.#lastAbsent = absent;
    return {
      absent: this.#lastAbsent,
      wakeInMs: deadlinesMs.length === 0 ? undefined : Math.min(...deadlinesMs) - nowMs,
    };
  }

  #trackFault(node: NodeRecord, observation: Observation): TrackedFault | undefined {
    const { entry, nowMs } = observation;
    // A director in maintenance takes no clients, so its absence does not matter, unless a service uses the address of
    // its node.
    const isNeeded = (): boolean =>
      listNodePoolAddresses(this.#stores.addressPools.values()).some((ip) => node.addresses.includes(ip));
    if (entry !== undefined && isInMaintenance(entry.object) && !isNeeded()) return undefined;
    const before = this.#faults.get(node.name);
    const isRunning = node.isReady && observation.pods.some((pod) => pod.isRunning);
    const runningSinceMs =
      isRunning && before?.fault.kind === 'Crashing' ? (before.runningSinceMs ?? nowMs) : undefined;
    const isCrashLooping = runningSinceMs !== undefined && nowMs - runningSinceMs < recoveredMs;
    const detected = isCrashLooping ? before?.fault : this.#findFault(node, observation);
    if (detected === undefined) return undefined;
    const hasAbsenceMark = entry !== undefined && isMarkedAbsent(entry.object);
    const hasOverwrittenMark =
      before?.refutedKind === detected.kind || (before?.hasAbsenceMark === true && !hasAbsenceMark);
    // A director can disprove `NodeNotReady` and `NoPod` by writing, because it may outlive its kubelet or run as a
    // service of its host. It disproves `Silent` (not reporting the newest objects) only if its status names a fault.
    const isRefutable =
      detected.kind === 'Silent' ? reportsFault(entry) : ['NodeNotReady', 'NoPod'].includes(detected.kind);
    const refutedKind = hasOverwrittenMark && isRefutable ? detected.kind : undefined;
    // A director's write refutes only the fault that was marked. It may still fall silent, or lose its node.
    const currentFault: AbsenceCause =
      refutedKind !== undefined && this.#isReportOutdated(entry) ? { kind: 'Silent' } : detected;
    const wasRefuted = before !== undefined && before.refutedKind === before.fault.kind;
    // A new fault after a disproved one gets a grace period of its own, so the earlier record is dropped.
    const continuedFault = wasRefuted && before.fault.kind !== currentFault.kind ? undefined : before;
    // A write by a silent director that is not marked yet restarts its grace period.
    const hasReported =
      currentFault.kind === 'Silent' &&
      !hasAbsenceMark &&
      continuedFault?.directorVersion !== entry?.resourceVersion;
    // A director that has never run has no Director object that could be marked as absent. So only the statuses of the
    // VirtualServices show that the previous leader has found it absent.
    const isOverdue =
      hasAbsenceMark || (entry === undefined && !this.#hasChecked && this.#stores.isAbsenceReported());
    return {
      // Keep the first description, because the kubelet's message changes with each attempt.
      fault: continuedFault?.fault.kind === currentFault.kind ? continuedFault.fault : currentFault,
      // If the Director is already marked, the previous leader has waited out the grace period.
      sinceMs: isOverdue
        ? Number.NEGATIVE_INFINITY
        : hasReported
          ? nowMs
          : (continuedFault?.sinceMs ?? nowMs),
      runningSinceMs: isCrashLooping ? runningSinceMs : undefined,
      directorVersion: entry?.resourceVersion,
      hasAbsenceMark,
      refutedKind,
    };
  }

  #findFault(node: NodeRecord, { entry, pods }: Observation): AbsenceCause | undefined {
    if (!node.isReady) return { kind: 'NodeNotReady' };
    // A node has two director pods during an upgrade.
    const pod = pods.find(({ isRunning }) => isRunning) ?? pods.at(-1);
    if (this.#stores.pods !== undefined && pod === undefined) return { kind: 'NoPod' };
    if (pod?.isRunning === false) {
      // `trouble` says why the director does not run, as far as Kubernetes knows.
      const { kind, detail } = pod.trouble ?? { kind: 'NotStarted' };
      return { kind, pod, detail };
    }
    return this.#isReportOutdated(entry) ? { kind: 'Silent', pod } : undefined;
  }

  /** Whether objects have changed since the last report of the director. */
  #isReportOutdated(entry: StoreEntry<DirectorResource> | undefined): boolean {
    // `programmedThrough` has, for each kind, the resource version that the director has applied.
    const programmedVersions = entry && statusOfDirector(entry.object).programmedThrough;
    return programmedKinds.some((kind) => {
      const reached = programmedVersions?.[kind];
      return reached === undefined || compareVersions(reached, this.#stores[kind].changedVersion) < 0;
    });
  }
}

interface Observation {
  readonly entry: StoreEntry<DirectorResource> | undefined;
  readonly pods: readonly DirectorPodRecord[];
  readonly nowMs: number;
}

/** @param hasReported whether the node had a director before */
function gracePeriodFor({ kind, detail }: AbsenceCause, hasReported: boolean): number {
  if (kind === 'Withdrawn') return 0;
  // A `detail` is the kubelet's description of an error, so a node with one is not merely joining.
  if (!hasReported && detail === undefined) return joiningGraceMs;
  return kind === 'Silent' ? silentGraceMs : gracePeriodMs;
}

/** Whether the director's own conditions name a fault that keeps it from working. */
function reportsFault(entry: StoreEntry<DirectorResource> | undefined): boolean {
  return (
    entry !== undefined && findUnmetReadyCondition(statusOfDirector(entry.object).conditions) !== undefined
  );
}

/** Checks both spec and status, because a dead director cannot report that its maintenance has ended. */
function isInMaintenance(director: DirectorResource): boolean {
  return director.spec.maintenance !== undefined && statusOfDirector(director).maintenance !== undefined;
}
