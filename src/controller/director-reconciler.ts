import type { Clock, Logger } from '#base';
import type { EventRecorder, KubeClient, WorkResult } from '#kube';
import type { ControllerKinds } from './stores/controller-stores.ts';
import { storedStatus } from './addresses/stored-status.ts';
import { AbsenceReports } from './directors/absence-reports.ts';
import { AbsentDirectors, type AbsentDirector } from './directors/absent-directors.ts';
import { DirectorGarbageCollector } from './directors/director-garbage.ts';

export interface DirectorReconcilerOptions {
  readonly kinds: ControllerKinds;
  readonly client: KubeClient;
  readonly recorder: EventRecorder;
  readonly fieldManager: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Marks the Director objects of absent directors (those that should run but do not work), and deletes the Director
 * objects whose node is gone.
 */
export class DirectorReconciler {
  readonly #kinds: ControllerKinds;
  readonly #detector: AbsentDirectors;
  readonly #absenceReports: AbsenceReports;
  readonly #garbage: DirectorGarbageCollector;

  constructor(options: DirectorReconcilerOptions) {
    const { kinds, logger } = options;
    const stores = { directors: kinds.directors.store, nodes: kinds.nodes.store };
    this.#kinds = kinds;
    this.#detector = new AbsentDirectors({
      ...stores,
      pods: kinds.directorPods?.store,
      virtualServices: kinds.virtualServices.store,
      realServers: kinds.realServers.store,
      realServerSlices: kinds.realServerSlices.store,
      addressPools: kinds.addressPools.store,
      // Whether the previous leader has already reported an absent director in the status of a service.
      isAbsenceReported: () =>
        [...kinds.virtualServices.store.values()].some((service) =>
          storedStatus(service).status.conditions.some(({ reason }) => reason === 'DirectorAbsent'),
        ),
    });
    this.#absenceReports = new AbsenceReports({ ...options, ...stores });
    this.#garbage = new DirectorGarbageCollector({
      ...options,
      ...stores,
      onDeleted: (director) => logger.info('a Director was deleted, as its node is gone', { director }),
    });
  }

  /** The nodes that should run a director but have no working one. */
  get absent(): readonly AbsentDirector[] {
    return this.#absenceReports.absent;
  }

  /**
   * Updates `absent`.
   * @param nowMs monotonic
   * @returns the Directors to reconcile, and when to check again
   */
  check(nowMs: number): { readonly names: readonly string[]; readonly wakeInMs: number | undefined } {
    const { absent, wakeInMs } = this.#detector.check(nowMs);
    const withoutNode = [...this.#kinds.directors.store.values()].filter((director) =>
      this.#garbage.isNodeMissing(director),
    );
    return {
      names: [...this.#absenceReports.update(absent), ...withoutNode.map(({ metadata }) => metadata.name)],
      wakeInMs,
    };
  }

  async reconcile(name: string, signal: AbortSignal): Promise<WorkResult> {
    await this.#absenceReports.write(name, signal);
    return this.#garbage.collect(name);
  }
}
