import { findBlocker, listNodeAddresses, type AddressPoolResource, type DirectorResource } from '#api';
import { compareText, isEqualJson, harmlessReasons } from '#base';
import { isDirectorNode, type DirectorPodRecord, type NodeRecord } from '#cluster';
import type { ReadableStore, StoreEntry } from '#kube';
import { describeTrouble, isMarkedAbsent, type DirectorTrouble } from './director-trouble.ts';
import { compareVersions, statusOfDirector, type ProgrammedKind } from './live-directors.ts';

/** A node that should run a director but has no working one. */
export interface AbsentDirector {
  readonly node: string;
  readonly reason: DirectorTrouble['kind'];
  /** What is wrong and what to do. The text is stable while the problem lasts. */
  readonly message: string;
  /** Whether a user has drained it, which it cannot confirm, or it has never run and so has no VIP. */
  readonly isUnused?: true;
}

/** Whether lvs-operator is being uninstalled, so that the director pods run the cleanup. */
export function areWithdrawn(absent: readonly AbsentDirector[]): boolean {
  return absent.some(({ reason }) => reason === 'Withdrawn');
}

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
const patienceMs = 30_000;
/** The grace period for a silent director, which retries a failed write within 30 seconds. */
const silenceMs = 45_000;
/** The grace period for a joining node, which must first set up its network and pull images. */
const joiningMs = harmlessReasons.NoReport.seconds * 1000;
/** A crash-looping director runs briefly, so it counts as recovered only after running this long. */
const recoveredMs = 20_000;

interface Watched {
  readonly trouble: DirectorTrouble;
  readonly sinceMs: number;
  /** When the director started running again after a crash. */
  readonly runningSinceMs: number | undefined;
  /** The resource version of the Director. A newer one proves that the director works. */
  readonly version: string | undefined;
  readonly isMarked: boolean;
  /** The trouble whose mark the director has overwritten. It is not reported again while it lasts. */
  readonly refuted: DirectorTrouble['kind'] | undefined;
}

const kinds: readonly ProgrammedKind[] = [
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
  #watched: ReadonlyMap<string, Watched> = new Map();
  #last: readonly AbsentDirector[] = [];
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
    const watched = new Map<string, Watched>();
    const absent: AbsentDirector[] = [];
    const dues: number[] = [];
    for (const node of this.#stores.nodes.values()) {
      if (!isDirectorNode(node)) continue;
      const { name } = node;
      const entry = this.#stores.directors.entry(name);
      const own = pods.filter(({ nodeName }) => nodeName === name);
      const seen = this.#see(node, { entry, pods: own, nowMs });
      if (seen === undefined) continue;
      watched.set(name, seen);
      if (seen.refuted === seen.trouble.kind) continue;
      const { trouble, sinceMs, runningSinceMs } = seen;
      const dueMs = sinceMs + patienceFor(trouble, entry !== undefined);
      if (dueMs > nowMs) dues.push(dueMs);
      else
        absent.push({
          node: name,
          reason: trouble.kind,
          message: describeTrouble(name, trouble),
          ...((entry === undefined || entry.object.spec.maintenance?.drain === true) && { isUnused: true }),
        });
      if (runningSinceMs !== undefined) dues.push(runningSinceMs + recoveredMs);
    }
    this.#watched = watched;
    this.#hasChecked = true;
    absent.sort((a, b) => compareText(a.node, b.node));
    if (!isEqualJson(absent, this.#last)) this.#last = absent;
    return { absent: this.#last, wakeInMs: dues.length === 0 ? undefined : Math.min(...dues) - nowMs };
  }

  #see(node: NodeRecord, seen: Seen): Watched | undefined {
    const { entry, nowMs } = seen;
    // A director in maintenance takes no clients, and nothing waits for it, except on the address of its node.
    const isNeeded = (): boolean =>
      listNodeAddresses(this.#stores.addressPools.values()).some((ip) => node.addresses.includes(ip));
    if (entry !== undefined && isInMaintenance(entry.object) && !isNeeded()) return undefined;
    const before = this.#watched.get(node.name);
    const isRunning = node.isReady && seen.pods.some((pod) => pod.isRunning);
    const runningSinceMs =
      isRunning && before?.trouble.kind === 'Crashing' ? (before.runningSinceMs ?? nowMs) : undefined;
    const isInLoop = runningSinceMs !== undefined && nowMs - runningSinceMs < recoveredMs;
    const first = isInLoop ? before?.trouble : this.#findTrouble(node, seen);
    if (first === undefined) return undefined;
    const isMarked = entry !== undefined && isMarkedAbsent(entry.object);
    const hasAnswered = before?.refuted === first.kind || (before?.isMarked === true && !isMarked);
    // A director may outlive its kubelet, or run as a service of its host. One that is behind must name a fault.
    const canAnswer =
      first.kind === 'Silent' ? reportsFault(entry) : ['NodeNotReady', 'NoPod'].includes(first.kind);
    const refuted = hasAnswered && canAnswer ? first.kind : undefined;
    // A director's response refutes only the problem that was reported. It may still fall silent, or lose its node.
    const found: DirectorTrouble =
      refuted !== undefined && this.#isBehind(entry) ? { kind: 'Silent' } : first;
    const wasExcused = before !== undefined && before.refuted === before.trouble.kind;
    const last = wasExcused && before.trouble.kind !== found.kind ? undefined : before;
    const hasReported = found.kind === 'Silent' && !isMarked && last?.version !== entry?.resourceVersion;
    // A director that has never run has no object to mark, so only the services show what the previous leader found.
    const isOverdue =
      isMarked || (entry === undefined && !this.#hasChecked && this.#stores.isAbsenceReported());
    return {
      // Keep the first description, because the kubelet's message changes with each attempt.
      trouble: last?.trouble.kind === found.kind ? last.trouble : found,
      // If the Director is already marked, the previous leader has waited out the grace period.
      sinceMs: isOverdue ? Number.NEGATIVE_INFINITY : hasReported ? nowMs : (last?.sinceMs ?? nowMs),
      runningSinceMs: isInLoop ? runningSinceMs : undefined,
      version: entry?.resourceVersion,
      isMarked,
      refuted,
    };
  }

  #findTrouble(node: NodeRecord, { entry, pods }: Seen): DirectorTrouble | undefined {
    if (!node.isReady) return { kind: 'NodeNotReady' };
    // A node has two director pods during an upgrade.
    const pod = pods.find(({ isRunning }) => isRunning) ?? pods.at(-1);
    if (this.#stores.pods !== undefined && pod === undefined) return { kind: 'NoPod' };
    if (pod?.isRunning === false) {
      const { kind, detail } = pod.trouble ?? { kind: 'NotStarted' };
      return { kind, pod, detail };
    }
    return this.#isBehind(entry) ? { kind: 'Silent', pod } : undefined;
  }

  /** Whether objects have changed since the last report of the director. */
  #isBehind(entry: StoreEntry<DirectorResource> | undefined): boolean {
    const through = entry && statusOfDirector(entry.object).programmedThrough;
    return kinds.some((kind) => {
      const reached = through?.[kind];
      return reached === undefined || compareVersions(reached, this.#stores[kind].changedVersion) < 0;
    });
  }
}

interface Seen {
  readonly entry: StoreEntry<DirectorResource> | undefined;
  readonly pods: readonly DirectorPodRecord[];
  readonly nowMs: number;
}

/** @param hasReported whether the node had a director before */
function patienceFor({ kind, detail }: DirectorTrouble, hasReported: boolean): number {
  if (kind === 'Withdrawn') return 0;
  // A detail always indicates an error, so a node with one is not merely joining.
  if (!hasReported && detail === undefined) return joiningMs;
  return kind === 'Silent' ? silenceMs : patienceMs;
}

function reportsFault(entry: StoreEntry<DirectorResource> | undefined): boolean {
  return entry !== undefined && findBlocker(statusOfDirector(entry.object).conditions) !== undefined;
}

/** Checks both spec and status, because a dead director cannot report that its maintenance has ended. */
function isInMaintenance(director: DirectorResource): boolean {
  return director.spec.maintenance !== undefined && statusOfDirector(director).maintenance !== undefined;
}
