import type { DirectorResource } from '#api';
import { directorType, nodeType, type NodeRecord } from '#cluster';
import { isKubeError, type KubeClient, type ReadableStore, type WorkResult } from '#kube';
import type { Clock } from '#base';
import { nodeOf } from './live-directors.ts';

export interface DirectorGarbageOptions {
  readonly directors: ReadableStore<DirectorResource>;
  readonly nodes: ReadableStore<NodeRecord>;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly clock: Clock;
  readonly onDeleted: (name: string) => void;
}

/** The time between the two responses that confirm that a node does not exist. */
const confirmationDelayMs = 5000;
/** The retry delay when the store has no nodes or lacks one that exists, which probably means an incomplete list. */
const incompleteStoreRetryMs = 30_000;

/**
 * Deletes the Directors of deleted nodes, since a director terminates with its node. If the store lacks a node, the API
 * server is queried twice to confirm it. The deletion has a uid precondition, so a new Director with the same name
 * stays.
 */
export class DirectorGarbageCollector {
  readonly #options: DirectorGarbageOptions;
  /** The monotonic time at which the API server first reported the node missing, by Director name. */
  readonly #missingSinceMs = new Map<string, number>();

  constructor(options: DirectorGarbageOptions) {
    this.#options = options;
  }

  isNodeMissing(director: DirectorResource): boolean {
    return this.#options.nodes.get(nodeOf(director)) === undefined;
  }

  async collect(name: string): Promise<WorkResult> {
    const { directors, nodes, client, clock, onDeleted } = this.#options;
    const entry = directors.entry(name);
    if (entry === undefined || !this.isNodeMissing(entry.object)) {
      this.#missingSinceMs.delete(name);
      return { kind: 'done' };
    }
    if (nodes.size === 0) return { kind: 'again', afterMs: incompleteStoreRetryMs };
    if (await this.#exists(nodeOf(entry.object))) {
      this.#missingSinceMs.delete(name);
      return { kind: 'again', afterMs: incompleteStoreRetryMs };
    }
    const nowMs = clock.monotonicMs();
    const sinceMs = this.#missingSinceMs.get(name) ?? nowMs;
    this.#missingSinceMs.set(name, sinceMs);
    if (nowMs - sinceMs < confirmationDelayMs)
      return { kind: 'again', afterMs: sinceMs + confirmationDelayMs - nowMs };
    await client.deleteIfExists(directorType, { name }, entry.uid);
    this.#missingSinceMs.delete(name);
    onDeleted(name);
    return { kind: 'done' };
  }

  async #exists(node: string): Promise<boolean> {
    try {
      await this.#options.client.get(nodeType, { name: node });
      return true;
    } catch (error) {
      if (isKubeError(error, 'LVS_KUBE_NOT_FOUND')) return false;
      throw error;
    }
  }
}
