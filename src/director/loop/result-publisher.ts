import { formatObjectRef, objectRefOf, type DirectorConfiguration } from '#api';
import { Caches, diffLists, isEqualJson, isSameInputs, keepIfEqual, type Logger } from '#base';
import { conntrackPath } from '#host-network/pure';
import { rejectContestedVips, reportVipFaults, type DesiredState, type Rejection } from '#plan';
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

const noVersions = {};

/** Passes the result of a reconcile to the status, the log and the files for the next process. */
export class ResultPublisher {
  readonly #options: ResultPublisherOptions;
  readonly #programmed = new ProgrammedVersions();
  readonly #caches = new Caches();
  readonly #settings: SettingsMonitor;
  #rejections: readonly Rejection[] = [];
  /** What the last status was made from. */
  #parts: readonly object[] = [];
  #findings: Pick<ReconcileResult, 'settings' | 'contested' | 'unfit'> = { contested: [] };
  #last: { desired: DesiredState; added: readonly Rejection[]; sum: DesiredState } | undefined;
  readonly #locate: DesiredSource['locate'] = (object, path) => this.#options.source.locate(object, path);

  constructor(options: ResultPublisherOptions) {
    this.#options = options;
    this.#settings = new SettingsMonitor(options.configuration, options.logger);
  }

  publish(reconciled: Reconciled, outcome: Outcome): void {
    const pass = this.#describe(reconciled, outcome);
    const { result, failures, host, ...rest } = pass;
    // These are made anew in each reconcile, of values that keep their identity.
    const parts = [rest, host, [...failures.values()]];
    const isSame = parts.every((part, at) => isSameInputs(this.#parts[at] ?? {}, part));
    // A full check always publishes, which also repeats the writes that have failed.
    if (isSame && !reconciled.isFull && result.applied.length === 0) return;
    this.#parts = parts;
    this.#save(reconciled, outcome);
    this.#options.statusReporter.update(pass);
  }

  publishFailure(error: unknown): void {
    this.#parts = [];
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
    const { host, configuration } = this.#options;
    const { contested, awaited } = host.conflicts;
    const ofHost = [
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
    const dropsMovedConnections =
      host.failover?.synchronizesConnections === true &&
      desired.sysctls.has(conntrackPath) &&
      host.state.stateRules?.includes('DropsUnknown') === true;
    const facts = {
      addresses: host.state.addresses,
      addressPools,
      lacksElection,
      dropsMovedConnections,
      ofPodNetwork: findPodNetworkProblems(host.state),
    };
    const settings = [...this.#settings.check(facts), ...listUnreadableTables(host.state), ...problems];
    this.#findings = keepIfEqual(this.#findings, { settings, contested, unfit: verdict.unfit });
    return {
      ...outcome,
      view,
      programmed: this.#programmed.after(view.cluster?.versions ?? noVersions, awaited),
      desired: this.#addRejections(desired, ofHost, rejectContestedVips(desired, contested, sharedPools)),
      ...this.#findings,
      health,
      host: host.state,
      emptyServices: findEmptyServices(desired, host.state.table, this.#caches),
      announcementProblem: host.announcementProblem,
      maintenance: progress,
      locate: this.#locate,
    };
  }

  /** The result keeps its identity while nothing changes. @param contested are logged by the host */
  #addRejections(
    desired: DesiredState,
    ofHost: readonly Rejection[],
    contested: readonly Rejection[],
  ): DesiredState {
    const added = [...contested, ...ofHost];
    if (this.#last?.desired === desired && isEqualJson(this.#last.added, added)) return this.#last.sum;
    this.#logRejections([...desired.rejections, ...ofHost]);
    const sum = added.length === 0 ? desired : { ...desired, rejections: [...desired.rejections, ...added] };
    this.#last = { desired, added, sum };
    return sum;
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
