import { virtualServiceType } from '#cluster';
import {
  finishOverview,
  joinConnections,
  pollOverview,
  resolveFilter,
  type Overview,
  type OverviewQuery,
  type OverviewSource,
} from '#overview';
import { describeCluster } from './describe-cluster.ts';
import { GatewayDetails } from './gateway-details.ts';
import { LiveFigures, type LiveFiguresOptions } from './live-figures.ts';
import { discoverKinds, isForbidden, readCluster, type ControllerPlace } from './read-cluster.ts';
import { readVirtualService } from './records.ts';
import { errorOf, gapsOf, Watches } from './watches.ts';
import { doubtLeases, findControllerNamespace } from './controller-namespace.ts';

export interface ClusterSourceOptions extends Omit<LiveFiguresOptions, 'intervalMs'>, ControllerPlace {
  /** The name of the kubeconfig's context. */
  readonly context: string | undefined;
  /** Shown to a user who may not read all namespaces. If undefined, that is an error. */
  readonly fallbackNamespace: string | undefined;
}

/** Nothing is sent before the first reading. The watches then stay open until `close`, which closes the connection too. */
export function openClusterSource(options: ClusterSourceOptions): OverviewSource {
  const { connection, context, fallbackNamespace } = options;
  const watches = new Watches(connection);
  const closed = new AbortController();
  let kinds: Awaited<ReturnType<typeof discoverKinds>> | undefined;
  let installedIn: ReturnType<typeof findControllerNamespace> | undefined;

  function openLive(pace: Partial<LiveFiguresOptions>, signal: AbortSignal) {
    const figures = new LiveFigures({ ...options, ...pace }, watches, signal);
    const details = new GatewayDetails({ ...options, ...pace }, watches, signal);
    return { figures, details, close: () => Promise.all([figures.close(), details.close()]) };
  }

  async function read(asked: OverviewQuery, live: ReturnType<typeof openLive>): Promise<Overview> {
    kinds ??= await discoverKinds(connection, context === undefined ? 'this cluster' : `context ${context}`);
    const all = await watches.read(virtualServiceType, readVirtualService, { namespace: asked.namespace });
    const isNarrowed = isForbidden(all) && asked.namespace === undefined && fallbackNamespace !== undefined;
    const query = isNarrowed ? { ...asked, namespace: fallbackNamespace } : asked;
    const installed =
      options.controllerNamespace === undefined
        ? await (installedIn ??= findControllerNamespace(connection.client))
        : undefined;
    const controllerNamespace = options.controllerNamespace ?? installed?.namespace;
    const objects = await readCluster(watches, query, { ...options, ...kinds, controllerNamespace });
    const { virtualServices, services } = objects;
    // Services have conditions of ours, so the right to list them is enough for a first look.
    if (!virtualServices.isKnown && !(isForbidden(virtualServices) && services.isKnown))
      throw errorOf(virtualServices);
    const overview = describeCluster(objects, query, {
      name: context ?? 'in-cluster',
      nowMs: connection.serverClock.wallMs(),
    });
    const gaps = [
      ...(isNarrowed ? gapsOf(all, 'other namespaces') : []),
      ...overview.gaps,
      ...(installed?.isForbidden === true ? doubtLeases(objects.leases.items) : []),
    ];
    const detailed = await live.details.addTo(
      await live.figures.addTo({ ...overview, gaps }, query),
      objects,
      query,
    );
    // One missing permission may hide several things.
    const distinct = new Map(detailed.gaps.toReversed().map((gap) => [gap.message, gap]));
    return finishOverview({
      ...detailed,
      gaps: detailed.gaps.filter((gap) => distinct.get(gap.message) === gap),
    });
  }

  return {
    async read(query) {
      const live = openLive({}, closed.signal);
      try {
        return await read(query, live);
      } finally {
        await live.close();
      }
    },
    async *follow(query, { intervalMs, signal }) {
      const ended = AbortSignal.any([signal, closed.signal]);
      const live = openLive({ intervalMs }, ended);
      try {
        yield* pollOverview(() => read(query, live), connection.timers, { intervalMs, signal: ended });
      } finally {
        await live.close();
      }
    },
    async findConnections(filter) {
      // The statuses have the names of services and pods.
      const overview = await read(
        { namespace: filter.namespace, detail: 'RealServers' },
        openLive({ liveTimeoutMs: 0 }, closed.signal),
      );
      const directors = new LiveFigures(options, watches, closed.signal);
      return joinConnections(await directors.search(overview, resolveFilter(filter, overview)), overview);
    },
    async close() {
      closed.abort();
      await watches.close();
      await connection.close();
    },
  };
}
