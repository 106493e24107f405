import { formatObjectRef, type DirectorConfiguration } from '#api';
import { LvsError, type Clock, type Logger, type Timers } from '#base';
import { connectCluster, type ConnectClusterOptions } from '#cluster';
import { DrainedServers, openManifestFolder } from '#manifests';
import { formatPlan } from '#plan';
import { warnUnusable } from '#runtime';
import { createTcpProbe, type DirectorHealth } from '../health/director-health.ts';
import { findRefusingServers, previewHealth } from '../health/preview-health.ts';
import { openHost } from '../host/open-host.ts';
import { clusterKindList, watchClusterKinds } from '../source/cluster-kinds.ts';
import type { DesiredSource, ProblemStatus } from '../source/desired-source.ts';
import { KubeSource } from '../source/kube-source.ts';
import { ManifestSource } from '../source/manifest-source.ts';
import { watchOwnDirector } from '../source/own-director.ts';
import { LastGoodStore, type LastGood } from '../state/last-good.ts';
import { peekLedger } from '../state/ledger.ts';
import { collectProblems } from '../status/status-parts.ts';
import { DirectorWeights } from '../weights/director-weights.ts';
import { previewRamps } from './ramps.ts';
import { ReconcilePlanner, type PlannedReconcile } from './reconcile-planner.ts';

export interface PreviewOptions {
  readonly stateDirectory: string;
  readonly configuration: DirectorConfiguration;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly netlinkDebug?: ((line: string) => void) | undefined;
}

export interface Preview {
  /** One line per change or drain, in order. */
  readonly lines: readonly string[];
  readonly hasChanges: boolean;
  readonly problems: readonly ProblemStatus[];
}

export interface PreviewClusterOptions extends Pick<ConnectClusterOptions, 'random' | 'userAgent'> {
  readonly nodeName: string;
  readonly credentials: Pick<ConnectClusterOptions, 'kubeconfig' | 'service'>;
}

/** How long the command waits for the API server before it fails. */
const clusterTimeoutMs = 15_000;

/** Returns the changes that a director on this folder would make in its next reconcile. */
export function previewManifests(folder: string, options: PreviewOptions): Promise<Preview> {
  const { clock, logger } = options;
  // A preview changes nothing, so an unreadable file is not renamed (`renamesUnreadable`).
  const lastGood = new LastGoodStore(options.stateDirectory, logger, { renamesUnreadable: false });
  const source = new ManifestSource({
    folder: openManifestFolder(folder),
    path: folder,
    drainedServers: new DrainedServers(options),
    lastGood,
    configuration: options.configuration,
    clock,
    timers: options.timers,
    logger,
  });
  source.refresh();
  return previewReconcile(source, lastGood, options);
}

/**
 * Returns the changes that a director in a cluster would make in its next reconcile.
 * @throws LvsError LVS_KUBE_UNREACHABLE when not every kind can be read, because the result would be wrong.
 */
export async function previewCluster(
  cluster: PreviewClusterOptions,
  options: PreviewOptions,
): Promise<Preview> {
  const { clock, timers, logger } = options;
  const { nodeName, credentials, random, userAgent } = cluster;
  const connection = connectCluster({ ...credentials, timers, random, userAgent, clock });
  const lastGood = new LastGoodStore(options.stateDirectory, logger, { renamesUnreadable: false });
  const lastGoodObjects = lastGood.load();
  const kinds = watchClusterKinds({ connection, logger, lastGood: lastGoodObjects, onHealth: () => {} });
  const ownDirector = watchOwnDirector({
    connection,
    nodeName,
    logger,
    onHealth: () => {},
    existedBefore: false,
  });
  const source = new KubeSource({
    kinds,
    ownDirector,
    lastGood: lastGoodObjects,
    description: `cluster, as node ${nodeName}`,
    clock,
    timers,
    onChange: () => {},
  });
  const address = await connection.serverAddress();
  source.setApiServerAddresses(address === undefined ? [] : [address]);
  const watched = [...clusterKindList(kinds), ownDirector];
  for (const kind of watched) kind.start();
  try {
    await source.whenComplete(clusterTimeoutMs);
    const { isComplete, condition } = source.current();
    if (!isComplete) throw new LvsError('LVS_KUBE_UNREACHABLE', condition.message);
    return await previewReconcile(source, lastGood, { ...options, nodeName });
  } finally {
    source.close();
    await Promise.all(watched.map((kind) => kind.stop()));
    await connection.close();
  }
}

/** Plans the next reconcile as a director does, without writing to the kernel or the state directory. */
async function previewReconcile(
  source: DesiredSource,
  lastGood: LastGoodStore,
  options: PreviewOptions & { readonly nodeName?: string },
): Promise<Preview> {
  const host = openHost(options);
  try {
    let lastGoodObjects: LastGood | undefined;
    const ramps = previewRamps(host, ({ owner }) => {
      const resource = (lastGoodObjects ??= lastGood.load()).objects.get(formatObjectRef(owner))?.resource;
      return resource?.kind === 'RealServer' ? resource.spec.weight : undefined;
    });
    const { ledger, damage } = peekLedger(options.stateDirectory);
    if (damage !== undefined) warnUnusable(options.logger, damage);
    const planWith = (health: DirectorHealth): Promise<PlannedReconcile> => {
      const weights =
        source.current().cluster === undefined
          ? new DirectorWeights({ ...options, host, health, running: undefined })
          : undefined;
      const planner = new ReconcilePlanner({ ...options, source, host, lastGood, health, weights, ramps });
      return planner.plan(ledger, { isFull: true, isDriftCheck: true });
    };
    const nowMs = (): number => options.clock.wallMs();
    let planned = await planWith(previewHealth(nowMs));
    const refusing =
      planned.plan.changes.length === 0
        ? undefined
        : await findRefusingServers(planned.declared, host.state.table, createTcpProbe(options.timers));
    if (refusing !== undefined && refusing.size > 0) {
      // A server with a closed port may or may not have failed its health check too. Both cases are planned, and the
      // one that is closer to the kernel's table is taken.
      const alternative = await planWith(previewHealth(nowMs, refusing));
      if (alternative.plan.changes.length < planned.plan.changes.length) planned = alternative;
    }
    return {
      lines: formatPlan(planned.plan),
      hasChanges: planned.plan.changes.length > 0,
      problems: collectProblems({
        ...planned,
        failures: new Map(),
        contestedVips: [],
        locate: (object, path) => source.locate(object, path),
      }),
    };
  } finally {
    host.close();
    source.close();
  }
}
