import { formatObjectRef, objectRefOf, type DirectorConfiguration } from '#api';
import { Caches, diffLists, isEqualJson, isSameInputs, keepIfEqual, type Logger } from '#base';
import { conntrackPath } from '#host-network/pure';
import { reportContestedVips, reportVipFaults, type DesiredState, type Rejection } from '#plan';
import type { Host } from '../host/host.ts';
import { SettingsMonitor } from '../host/settings-monitor.ts';
import type { DesiredSource } from '../source/desired-source.ts';
import type { LastGoodStore } from '../state/last-good.ts';
import type { TableStore } from '../state/table-store.ts';
import { findEmptyServices } from '../status/empty-services.ts';
import { findFirewallProblems, listUnreadableTables } from '../status/firewall-problems.ts';
import { adviseOnMissingSubnets } from '../status/missing-subnets.ts';
import { adviseOnUnknownPodNetwork, findPodNetworkProblems } from '../status/pod-network-problems.ts';
import { ProgrammedVersions } from '../status/programmed-versions.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import type { StatusReporter } from '../status/status-reporter.ts';
import { rejectUnreachableVips } from '../status/unreachable-vips.ts';
import type { FollowerReport, Reconciled } from './follower.ts';
import type { WriteResult } from './kernel-writer.ts';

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

type Outcome = WriteResult & FollowerReport & Pick<ReconcileResult, 'ledger'>;

const noVersions = {};

/** Passes the result of a reconcile to the status, the log and the files for the next process. */
export class ResultPublisher {
  readonly #options: ResultPublisherOptions;
  readonly #programmedVersions = new ProgrammedVersions();
  readonly #caches = new Caches();
  readonly #settings: SettingsMonitor;
  #rejections: readonly Rejection[] = [];
  /** What the last status was made from. */
  #lastInputs: readonly object[] = [];
  #hostProblems: Pick<ReconcileResult, 'settings' | 'contested' | 'unfit'> = { contested: [] };
  #last: { desired: DesiredState; added: readonly Rejection[]; merged: DesiredState } | undefined;
  readonly #locate: DesiredSource['locate'] = (object, path) => this.#options.source.locate(object, path);

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
    this.#settings = new SettingsMonitor(options.configuration, options.logger);
  }

  publish(reconciled: Reconciled, outcome: Outcome): void {
    const status = this.#describe(reconciled, outcome);
    const { result, failures, host, ...rest } = status;
    // These objects are new in each reconcile, but their values keep their identity, so they are compared field by
    // field.
    const parts = [rest, host, [...failures.values()]];
    const isSame = parts.every((part, at) => isSameInputs(this.#lastInputs[at] ?? {}, part));
    // A full check, which periodically reads the whole host, always publishes. That also repeats the writes that have
    // failed.
    if (isSame && !reconciled.isFull && result.applied.length === 0) return;
    this.#lastInputs = parts;
    this.#save(reconciled, outcome);
    this.#options.statusReporter.update(status);
  }

  publishFailure(error: unknown): void {
    this.#lastInputs = [];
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
    { view, desired, health, progress, fitness, plan }: Reconciled,
    { problems = [], ...outcome }: Outcome,
  ): ReconcileResult {
    const { host, configuration } = this.#options;
    // `contested` are the VIPs that other hosts use too, and `awaited` are those that are still probed before they are
    // bound.
    const { contested, awaited } = host.conflicts;
    const hostRejections = [
      ...rejectUnreachableVips(desired, outcome.failover, host.state, this.#caches),
      ...reportVipFaults(desired, adviseOnMissingSubnets(outcome.failover, view.cluster !== undefined)),
      ...adviseOnUnknownPodNetwork(desired, host.state, { cluster: view.cluster?.facts, configuration }),
      ...plan.warnings,
      ...findFirewallProblems(desired, { host: host.state, configuration }, this.#caches),
    ];
    const { addressPools } = view.resources;
    const sharedPools = (view.cluster?.facts.peers?.length ?? 0) > 1 ? addressPools : [];
    const isServing = view.isComplete && desired.services.size > 0 && awaited.length + contested.length === 0;
    const lacksElection = isServing && host.failover?.sharesAddresses !== true;
    // With `DropsUnknown`, the host's firewall drops every connection that began on another host, because conntrack
    // counts it as INVALID.
    const dropsMovedConnections =
      host.failover?.synchronizesConnections === true &&
      desired.sysctls.has(conntrackPath) &&
      host.state.stateRules?.includes('DropsUnknown') === true;
    const facts = {
      addresses: host.state.addresses,
      addressPools,
      lacksElection,
      dropsMovedConnections,
      podNetworkProblems: findPodNetworkProblems(host.state),
    };
    const settings = [...this.#settings.check(facts), ...listUnreadableTables(host.state), ...problems];
    this.#hostProblems = keepIfEqual(this.#hostProblems, { settings, contested, unfit: fitness.unfit });
    return {
      ...outcome,
      view,
      programmed: this.#programmedVersions.update(view.cluster?.versions ?? noVersions, awaited),
      desired: this.#addRejections(
        desired,
        hostRejections,
        reportContestedVips(desired, contested, sharedPools),
      ),
      ...this.#hostProblems,
      health,
      host: host.state,
      emptyServices: findEmptyServices(desired, host.state.table, this.#caches),
      announcementProblem: host.announcementProblem,
      maintenance: progress,
      locate: this.#locate,
    };
  }

  /**
   * Adds the rejections that depend on this host to the desired state. The result keeps its identity while nothing
   * changes.
   * @param contested the rejections for address conflicts, which are not logged here because the host logs them
   */
  #addRejections(
    desired: DesiredState,
    hostRejections: readonly Rejection[],
    contested: readonly Rejection[],
  ): DesiredState {
    const added = [...contested, ...hostRejections];
    if (this.#last?.desired === desired && isEqualJson(this.#last.added, added)) return this.#last.merged;
    this.#logRejections([...desired.rejections, ...hostRejections]);
    const merged =
      added.length === 0 ? desired : { ...desired, rejections: [...desired.rejections, ...added] };
    this.#last = { desired, added, merged };
    return merged;
  }

  #logRejections(rejections: readonly Rejection[]): void {
    const { source, logger } = this.#options;
    const { removed, added } = diffLists(this.#rejections, rejections);
    this.#rejections = rejections;
    const reportedBefore = new Set(removed.map(formatRejection));
    for (const rejection of added) {
      if (reportedBefore.has(formatRejection(rejection))) continue;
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
