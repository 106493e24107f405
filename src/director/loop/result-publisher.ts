import { formatObjectRef, objectRefOf, type DirectorConfiguration } from '#api';
import { diffLists, isSameInputs, type Logger } from '#base';
import { conntrackPath } from '#host-network/pure';
import { rejectContestedVips, type Rejection } from '#plan';
import type { Host } from '../host/host.ts';
import { SettingsMonitor } from '../host/settings-monitor.ts';
import type { DesiredSource } from '../source/desired-source.ts';
import type { LastGoodStore } from '../state/last-good.ts';
import type { TableStore } from '../state/table-store.ts';
import { ProgrammedVersions } from '../status/programmed-versions.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import type { StatusReporter } from '../status/status-reporter.ts';
import { rejectUnreachableVips } from '../status/unreachable-vips.ts';
import type { FollowerReport, Reconciled } from './follower.ts';
import type { Written } from './kernel-writer.ts';

export interface ResultPublisherOptions {
  readonly source: DesiredSource;
  readonly host: Host;
  readonly lastGood: LastGoodStore;
  /** @default the table is not saved */
  readonly tableStore?: TableStore | undefined;
  readonly statusReporter: StatusReporter;
  readonly configuration: DirectorConfiguration;
  readonly logger: Logger;
}

type Outcome = Written & FollowerReport & Pick<ReconcileResult, 'ledger'>;

/** Passes the result of a reconcile to the status, the log and the files for the next process. */
export class ResultPublisher {
  readonly #options: ResultPublisherOptions;
  readonly #programmed = new ProgrammedVersions();
  readonly #settings: SettingsMonitor;
  #rejections: readonly Rejection[] = [];
  /** What the last status was made from. */
  #inputs = {};

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
    this.#settings = new SettingsMonitor(options.configuration, options.logger);
  }

  publish(reconciled: Reconciled, outcome: Outcome): void {
    const { view, desired, health, progress, host } = reconciled;
    const { result, failures, problems, ...states } = outcome;
    const lists = {
      failures: [...failures.values()],
      awaited: this.#options.host.conflicts.awaited,
      problems: JSON.stringify([problems, reconciled.plan.warnings]),
    };
    const inputs = {
      ...states,
      ...lists,
      view,
      desired,
      health,
      progress,
      unfit: reconciled.verdict.unfit?.reason,
      version: host.version,
      table: host.table,
    };
    // A full check always publishes, so that whatever these inputs miss cannot stay stale.
    if (!reconciled.isFull && result.applied.length === 0 && isSameInputs(this.#inputs, inputs)) return;
    this.#inputs = inputs;
    this.#save(reconciled, outcome);
    this.#options.statusReporter.update(this.#describe(reconciled, outcome));
  }

  publishFailure(error: unknown): void {
    this.#inputs = {};
    this.#options.statusReporter.recordReconcileFailure(error);
  }

  #save({ view, desired, host }: Reconciled, { ledger }: Outcome): void {
    const { lastGood, tableStore, source } = this.#options;
    lastGood.saveSoon({
      accepted: desired.accepted,
      view: view.resources,
      cluster: view.cluster?.facts,
      fileOf: (object) => source.fileOf(objectRefOf(object)),
    });
    // An incomplete view must not overwrite a saved table that was built from all objects.
    if (view.isComplete) tableStore?.saveSoon(host, ledger.vips);
  }

  #describe(
    { view, desired, health, progress, verdict, plan }: Reconciled,
    { problems = [], ...outcome }: Outcome,
  ): ReconcileResult {
    const { host, source } = this.#options;
    const { contested, awaited } = host.conflicts;
    const ofHost = [...rejectUnreachableVips(desired, outcome.failover), ...plan.warnings];
    this.#logRejections([...desired.refusals, ...ofHost]);
    const added = [...rejectContestedVips(desired, contested), ...ofHost];
    const { addressPools } = view.resources;
    const isServing = view.isComplete && desired.services.size > 0 && awaited.length + contested.length === 0;
    const lacksElection = isServing && host.failover?.sharesAddresses !== true;
    const dropsMovedConnections =
      host.failover?.synchronizesConnections === true &&
      desired.sysctls.has(conntrackPath) &&
      host.state.stateRules?.includes('DropsUnknown') === true;
    return {
      ...outcome,
      view,
      programmed: this.#programmed.after(view.cluster?.versions ?? {}, awaited),
      desired: added.length === 0 ? desired : { ...desired, refusals: [...desired.refusals, ...added] },
      contested,
      health,
      host: host.state,
      announcementProblem: host.announcementProblem,
      settings: [
        ...this.#settings.check({
          addresses: host.state.addresses,
          addressPools,
          lacksElection,
          dropsMovedConnections,
        }),
        ...problems,
      ],
      maintenance: progress,
      unfit: verdict.unfit,
      locate: (object, path) => source.locate(object, path),
    };
  }

  #logRejections(rejections: readonly Rejection[]): void {
    const { source, logger } = this.#options;
    const { removed, added } = diffLists(this.#rejections, rejections);
    this.#rejections = rejections;
    const known = new Set(removed.map(formatRejection));
    for (const rejection of added) {
      if (known.has(formatRejection(rejection))) continue;
      const place = source.locate(rejection.object, rejection.path);
      logger[rejection.severity === 'error' ? 'error' : 'warn'](rejection.message, {
        object: formatObjectRef(rejection.object),
        reason: rejection.reason,
        ...(place === undefined ? {} : { at: place }),
      });
    }
  }
}

function formatRejection({ object, message }: Rejection): string {
  return `${formatObjectRef(object)} ${message}`;
}
