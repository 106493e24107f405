import { formatObjectRef, objectRefOf, type ObjectRef } from '#api';
import { objectKey } from '#base';
import { fieldsOf, gatewayType, isOwnerOfType, isSwitchServer, parseGateway, realServerType } from '#cluster';
import {
  findService,
  formatStatsArguments,
  withBackendResponses,
  withResponses,
  type MissingData,
  type ListenerResponses,
  type Overview,
  type OverviewQuery,
} from '#overview';
import { readBackendPods } from './backend-pods.ts';
import { describeRouteWithParents, gatewaysOf } from './describe-routes.ts';
import { listRoutes } from './list-routes.ts';
import { resolveNamedPorts } from './named-ports.ts';
import type { LiveFiguresOptions } from './live-figures.ts';
import type { ClusterObjects } from './read-cluster.ts';
import { readRealServer, type RouteRecord } from './records.ts';
import { StatsFeed, type StatsSource } from './stats-feed.ts';
import { listMissingData, type Watches } from './watches.ts';

/** The HTTP response counts of one L7 switch pod, for each listener. */
type SwitchResponses = readonly ListenerResponses[];

/**
 * Adds what only `inspect` shows of a Gateway or route: the pods of its backends, and the HTTP responses that the L7
 * switches (HAProxy) have counted. Whatever cannot be read is noted in the `gaps` of the overview.
 */
export class GatewayDetails {
  readonly #options: LiveFiguresOptions;
  readonly #watches: Watches;
  readonly #signal: AbortSignal;
  /** Each feed runs `lvs-operator stats` in one L7 switch pod. */
  #feeds = new Map<string, StatsFeed<SwitchResponses>>();

  constructor(options: LiveFiguresOptions, watches: Watches, signal: AbortSignal) {
    this.#options = options;
    this.#watches = watches;
    this.#signal = signal;
  }

  /** Adds the details of `focus`, the object that the user inspects. Never rejects. */
  async addTo(overview: Overview, objects: ClusterObjects, { focus }: OverviewQuery): Promise<Overview> {
    if (focus === undefined) return overview;
    const records = new Map(
      listRoutes(objects, Date.parse(overview.readAt)).map((route) => [formatObjectRef(route), route]),
    );
    const record = records.get(formatObjectRef(focus));
    if (record !== undefined) return this.#addRoute(overview, record);
    const service = findService(overview, focus);
    if (service?.routes === undefined) return overview;
    const routes = service.routes.flatMap(({ object }) => records.get(formatObjectRef(object)) ?? []);
    const [pods, backendsByNamedPort, { switches, gaps }] = await Promise.all([
      readBackendPods(this.#watches, routes),
      resolveNamedPorts(this.#watches, routes),
      this.#readSwitchResponses([service.object]),
    ]);
    const detailed = withResponses(
      { ...service, routes: service.routes.map(pods.addPodsTo) },
      switches,
      backendsByNamedPort,
    );
    return {
      ...overview,
      services: overview.services.map((candidate) => (candidate === service ? detailed : candidate)),
      gaps: [...overview.gaps, ...pods.gaps, ...gaps],
    };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#feeds.values()].map((feed) => feed.close()));
  }

  async #addRoute(overview: Overview, record: RouteRecord): Promise<Overview> {
    const hasResponses = ['HTTPRoute', 'GRPCRoute', 'Ingress'].includes(record.kind);
    const [pods, backendsByNamedPort, { switches, gaps }] = await Promise.all([
      readBackendPods(this.#watches, [record]),
      resolveNamedPorts(this.#watches, [record]),
      this.#readSwitchResponses(hasResponses ? gatewaysOf(record) : []),
    ]);
    const namespaces = [...new Set(gatewaysOf(record).map(({ namespace }) => namespace))];
    const gateways = await Promise.all(
      namespaces.map((namespace) => this.#watches.read(gatewayType, parseGateway, { namespace })),
    );
    const route = describeRouteWithParents(record, { overview, gateways });
    return {
      ...overview,
      routes: [withBackendResponses(pods.addPodsTo(route), switches, backendsByNamedPort)],
      gaps: [
        ...overview.gaps,
        ...gateways.flatMap((listing) => listMissingData(listing)),
        ...pods.gaps,
        ...gaps,
      ],
    };
  }

  /**
   * Reads the response counts of some Gateways from the pods of the L7 switch. The pods are found through the generated
   * RealServers, so that a tenant cannot pass its own pods off as L7 switches.
   */
  async #readSwitchResponses(
    gateways: readonly ObjectRef[],
  ): Promise<{ readonly switches: readonly SwitchResponses[]; readonly gaps: readonly MissingData[] }> {
    const { connection, liveTimeoutMs: timeoutMs, intervalMs } = this.#options;
    if (timeoutMs === 0) return { switches: [], gaps: [] };
    const gatewayKeys = gateways.map(objectKey);
    const listings = await Promise.all(
      [...new Set(gateways.map(({ namespace }) => namespace))].map((namespace) =>
        this.#watches.read(realServerType, readRealServer, { namespace }),
      ),
    );
    const [oldFeeds, newFeeds] = [this.#feeds, new Map<string, StatsFeed<SwitchResponses>>()];
    for (const realServer of listings.flatMap(({ items }) => items)) {
      const { metadata, spec, status } = realServer;
      const namespace = spec.serviceRef?.namespace ?? metadata.namespace;
      const isOfGateway =
        isOwnerOfType(gatewayType, metadata.controller) &&
        gatewayKeys.includes(objectKey({ namespace: metadata.namespace, name: metadata.controller.name }));
      if (!isOfGateway || !isSwitchServer(objectRefOf(realServer))) continue;
      for (const { podName: name, phase, checkFailure } of status.endpoints) {
        const key = JSON.stringify([name, gatewayKeys]);
        if (name === undefined || (phase === 'Excluded' && checkFailure === undefined) || newFeeds.has(key))
          continue;
        const source = switchStatsSource({ namespace, name }, gatewayKeys);
        newFeeds.set(
          key,
          oldFeeds.get(key) ??
            new StatsFeed({ connection, source, timeoutMs, intervalMs, signal: this.#signal }),
        );
      }
    }
    this.#feeds = newFeeds;
    await Promise.all([...oldFeeds].filter(([key]) => !newFeeds.has(key)).map(([, feed]) => feed.close()));
    const results = await Promise.all([...newFeeds.values()].map((feed) => feed.read()));
    const gaps = [
      ...listings.flatMap((listing) => listMissingData(listing, gapSubject)),
      ...results.flatMap((result) => ('gap' in result ? result.gap : [])),
    ];
    return { switches: results.flatMap((result) => ('stats' in result ? [result.stats] : [])), gaps };
  }
}

const gapSubject = 'responses of the L7 switch';

/** Describes how to run `lvs-operator stats` in an L7 switch pod, and how to parse its output. */
function switchStatsSource(
  pod: StatsSource<SwitchResponses>['pod'],
  gatewayKeys: readonly string[],
): StatsSource<SwitchResponses> {
  return {
    title: `L7 switch ${pod.name}`,
    gapFields: { subject: gapSubject },
    pod,
    container: 'switch',
    // The control socket of an L7 switch is in a folder of the chart's state directory.
    args: formatStatsArguments({ detail: 'Statuses', focus: gatewayKeys }).toSpliced(
      1,
      0,
      '--state-dir=/var/lib/lvs-operator/switch',
    ),
    parse: (line) => {
      try {
        const { schemaVersion, listeners } = fieldsOf(JSON.parse(line));
        return schemaVersion === 1 && Array.isArray(listeners) ? (listeners as SwitchResponses) : undefined;
      } catch {
        return undefined;
      }
    },
  };
}
