import { apiVersion, readDirectorStatus, type DirectorResource } from '#api';
import { formatTime, type Clock, type Logger } from '#base';
import { directorType, nodeType, type NodeRecord } from '#cluster';
import {
  apiVersionOf,
  isKubeError,
  type EventRecorder,
  type KubeClient,
  type ObjectReference,
  type ReadableStore,
} from '#kube';
import { mergeConditions } from '../conditions.ts';
import type { AbsentDirector } from './absent-directors.ts';
import { absentConditions } from './absence-cause.ts';

export interface AbsenceReportsOptions {
  readonly directors: Pick<ReadableStore<DirectorResource>, 'entry'>;
  readonly nodes: Pick<ReadableStore<NodeRecord>, 'get'>;
  /** A fenced client: writes fail when this process does not lead. */
  readonly client: KubeClient;
  readonly fieldManager: string;
  readonly recorder: Pick<EventRecorder, 'record'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reports an absent director (one that should run but does not work) in its Director object, in an event and in the
 * log, since it cannot do so itself.
 */
export class AbsenceReports {
  readonly #options: AbsenceReportsOptions;
  #absent: readonly AbsentDirector[] = [];

  constructor(options: AbsenceReportsOptions) {
    this.#options = options;
  }

  get absent(): readonly AbsentDirector[] {
    return this.#absent;
  }

  /** @returns the names of the Directors that are not marked as absent yet */
  update(absent: readonly AbsentDirector[]): readonly string[] {
    if (absent !== this.#absent) this.#reportChanges(absent);
    this.#absent = absent;
    return absent.flatMap(({ node, reason }) => (this.#isReported(node, reason) ? [] : [node]));
  }

  /** Marks a Director as absent. The director replaces these conditions as soon as it works again. */
  async write(name: string, signal: AbortSignal): Promise<void> {
    const { directors, client, fieldManager, clock } = this.#options;
    const entry = directors.entry(name);
    const found = this.#absent.find(({ node }) => node === name);
    if (entry === undefined || found === undefined || this.#isReported(name, found.reason)) return;
    const { conditions } = readDirectorStatus(entry.object);
    const desired = absentConditions(conditions, found);
    const patch = {
      metadata: { uid: entry.uid, resourceVersion: entry.resourceVersion },
      status: {
        conditions: mergeConditions(conditions, desired, formatTime(clock.wallMs())),
        bgpEstablished: null,
      },
    };
    try {
      await client.mergePatch(directorType, { name }, patch, { subresource: 'status', fieldManager, signal });
    } catch (error) {
      // After a conflict, the Director's next version triggers another attempt.
      if (!isKubeError(error, 'LVS_KUBE_CONFLICT') && !isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
    }
  }

  /** Whether the Director's status has this reason. Also true if there is no Director to write to. */
  #isReported(name: string, reason: string): boolean {
    const entry = this.#options.directors.entry(name);
    if (entry === undefined) return true;
    return readDirectorStatus(entry.object).conditions.some(
      (condition) => condition.type === 'Ready' && condition.reason === reason,
    );
  }

  #reportChanges(absent: readonly AbsentDirector[]): void {
    const { recorder, logger } = this.#options;
    for (const { node, reason, message } of absent) {
      if (this.#absent.some((known) => known.node === node && known.reason === reason)) continue;
      logger.warn('a node has no working director', { node, reason, detail: message });
      const regarding = this.#findEventObject(node);
      if (regarding !== undefined)
        recorder.record({ regarding, type: 'Warning', reason, action: 'Watch', note: message });
    }
    for (const { node } of this.#absent)
      if (!absent.some((current) => current.node === node)) logger.info('the director works again', { node });
  }

  /** Returns the object on which to record an event: the Director, or else its node. */
  #findEventObject(name: string): ObjectReference | undefined {
    const { directors, nodes } = this.#options;
    const director = directors.entry(name);
    if (director !== undefined) return { apiVersion, kind: directorType.kind, name, uid: director.uid };
    const node = nodes.get(name);
    return node && { apiVersion: apiVersionOf(nodeType), kind: nodeType.kind, name, uid: node.uid };
  }
}
