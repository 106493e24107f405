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
import { discoverKinds, isForbidden, readCluster, type ControllerLocation } from './read-cluster.ts';
import { readVirtualService } from './records.ts';
import { errorOfListing, listMissingData, Watches } from './watches.ts';
import { warnOfUnverifiedLeases, findControllerNamespace } from './controller-namespace.ts';

export interface ClusterSourceOptions extends Omit<LiveFiguresOptions, 'intervalMs'>, ControllerLocation {
  /** The name of the kubeconfig's context. */
  readonly context: string | undefined;
  /**
   * The namespace that is shown to a user who may not read all namespaces. If it is undefined, that lack of rights is
   * an error.
   */
  readonly fallbackNamespace: string | undefined;
}

/**
 * Opens a cluster as a source of overviews. No request is sent before the first read. The watches then stay open until
 * `close`, which closes the connection too.
 *
 * A part of the cluster that cannot be read is usually no error. It is noted in the `gaps` of the overview.
 */
export function openClusterSource(options: ClusterSourceOptions): OverviewSource {
  const { connection, context, fallbackNamespace } = options;
  const watches = new Watches(connection);
  const closed = new AbortController();
  let kinds: Awaited<ReturnType<typeof discoverKinds>> | undefined;
  let namespaceLookup: ReturnType<typeof findControllerNamespace> | undefined;

  /** Creates the readers of live figures: the counters that directors and L7 switches print through exec. */
  function openLiveReaders(timing: Partial<LiveFiguresOptions>, signal: AbortSignal) {
    const figures = new LiveFigures({ ...options, ...timing }, watches, signal);
    const details = new GatewayDetails({ ...options, ...timing }, watches, signal);
    return { figures, details, close: () => Promise.all([figures.close(), details.close()]) };
  }

  async function read(
    requestedQuery: OverviewQuery,
    live: ReturnType<typeof openLiveReaders>,
  ): Promise<Overview> {
    kinds ??= await discoverKinds(connection, context === undefined ? 'this cluster' : `context ${context}`);
    const virtualServiceListing = await watches.read(virtualServiceType, readVirtualService, {
      namespace: requestedQuery.namespace,
    });
    const usesFallbackNamespace =
      isForbidden(virtualServiceListing) &&
      requestedQuery.namespace === undefined &&
      fallbackNamespace !== undefined;
    const query = usesFallbackNamespace
      ? { ...requestedQuery, namespace: fallbackNamespace }
      : requestedQuery;
    const controllerLookup =
      options.controllerNamespace === undefined
        ? await (namespaceLookup ??= findControllerNamespace(connection.client))
        : undefined;
    const controllerNamespace = options.controllerNamespace ?? controllerLookup?.namespace;
    const objects = await readCluster(watches, query, { ...options, ...kinds, controllerNamespace });
    const { virtualServices, services } = objects;
    // The controller writes its conditions into Services too. So a user who may list Services, but not VirtualServices,
    // still gets an overview.
    if (!virtualServices.isListed && !(isForbidden(virtualServices) && services.isListed))
      throw errorOfListing(virtualServices);
    const overview = describeCluster(objects, query, {
      name: context ?? 'in-cluster',
      nowMs: connection.serverClock.wallMs(),
    });
    const gaps = [
      ...(usesFallbackNamespace ? listMissingData(virtualServiceListing, 'other namespaces') : []),
      ...overview.gaps,
      // Without the right to look up the controller's namespace, its Lease cannot be told from one that a tenant has
      // created.
      ...(controllerLookup?.isForbidden === true ? warnOfUnverifiedLeases(objects.leases.items) : []),
    ];
    const detailed = await live.details.addTo(
      await live.figures.addTo({ ...overview, gaps }, query),
      objects,
      query,
    );
    // One missing permission can cause several gaps with the same message. Only the first is kept.
    const firstGapByMessage = new Map(detailed.gaps.toReversed().map((gap) => [gap.message, gap]));
    return finishOverview({
      ...detailed,
      gaps: detailed.gaps.filter((gap) => firstGapByMessage.get(gap.message) === gap),
    });
  }

  return {
    async read(query) {
      const live = openLiveReaders({}, closed.signal);
      try {
        return await read(query, live);
      } finally {
        await live.close();
      }
    },
    async *follow(query, { intervalMs, signal }) {
      const ended = AbortSignal.any([signal, closed.signal]);
      const live = openLiveReaders({ intervalMs }, ended);
      try {
        yield* pollOverview(() => read(query, live), connection.timers, { intervalMs, signal: ended });
      } finally {
        await live.close();
      }
    },
    async findConnections(filter) {
      // The overview supplies the names of services and pods. Those come from the statuses, so live figures are
      // skipped.
      const overview = await read(
        { namespace: filter.namespace, detail: 'RealServers' },
        openLiveReaders({ liveTimeoutMs: 0 }, closed.signal),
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
