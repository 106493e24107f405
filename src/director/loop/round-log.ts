/** The debug log of the reconcile loop. */
import { formatObjectRef } from '#api';
import { listEdits, type Logger } from '#base';
import { formatChange } from '#plan';
import type { WriteResult } from './kernel-writer.ts';
import type { PlannedReconcile } from './reconcile-planner.ts';

/**
 * Why a round runs. A `deadline` is a timer of a drain, a ramp, a retry, or a health state that is held for a while. A
 * `drift check` looks cheaply for changes by other programs, and a `full check` reads everything from the host. A
 * `follow-up` runs because the round before has asked for another.
 */
export type RoundCause =
  | 'objects'
  | 'health'
  | 'weights'
  | 'BGP'
  | 'kernel event'
  | 'drift check'
  | 'full check'
  | 'deadline'
  | 'follow-up';

export class RoundLog {
  readonly #logger: Logger;
  #services: PlannedReconcile['desired']['services'] | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  record(
    causes: readonly RoundCause[],
    { desired, plan, health }: PlannedReconcile,
    { applyResult }: WriteResult,
  ): void {
    const logger = this.#logger;
    const before = this.#services;
    this.#services = desired.services;
    if (logger.isDebugging?.() !== true) return;
    logger.debug('reconcile round', { causes, changes: plan.changes.length, drains: plan.drains.length });
    for (const { key, newValue: service } of listEdits(before, desired.services)) {
      if (service === undefined) continue;
      const servers = [...service.realServers].map(([name, { config, intent, isSorry, ...server }]) => {
        const isDown = health.memory.services.get(key)?.servers.get(name)?.isUp === false;
        const states = [
          isSorry && 'backup',
          isDown && 'down',
          intent !== 'Serving' && 'drained',
          server.isRamping && 'in its ramp',
          server.isDamped && 'has a backlog',
        ];
        return [`${name} weight ${config.weight}`, ...states.filter(Boolean)].join(', ');
      });
      logger.debug('desired state of a service', {
        object: formatObjectRef(service.owner),
        service: key,
        servers,
      });
    }
    const applied = new Set(applyResult.applied);
    for (const change of plan.changes)
      logger.debug(applied.has(change) ? 'change applied' : 'change waits or has failed', {
        change: formatChange(change),
      });
  }
}
