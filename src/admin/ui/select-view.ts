/**
 * Selects the data for one screen of the live page from the newest overview, so that the work of the browser does not
 * grow with the number of services.
 */
import type { ObjectRef } from '#api';
import { tryParseIpAddress, withoutZeroPort } from '#base';
import {
  describeServingProof,
  isMeantToServe,
  type DirectorOverview,
  type ProblemGroup,
  type ReportedProblem,
  type ServerCounts,
} from '#overview';
import { windowMs, type History } from './history.ts';
import type { LiveState } from './live-overview.ts';
import {
  compareNames,
  directorGroup,
  idOf,
  parseServerKey,
  readServerHistory,
  readTrafficHistory,
  totalGroup,
  totalKey,
  type ServiceEntry,
} from './reading.ts';
import type { Paged, ServerView, ServiceView, PageView } from './view.ts';

const pageSizes = {
  cards: 20,
  table: 50,
  serversInList: 5,
  serversInDetail: 50,
  problems: 25,
  problemsOnTop: 3,
};
const maxEvents = 30;
/** More services than this are shown as a table, unless the user chooses a layout. */
const maxCards = 6;

/**
 * @param query the fragment of the page's URL: `service` (the id of the open service) or `tab`, `search`, `layout` and
 * `page`
 */
export function selectView(state: LiveState, query: URLSearchParams): PageView {
  const { indexedOverview: indexed, history, ...rest } = state;
  const { overview, causes } = indexed;
  const openId = query.get('service');
  const words = (query.get('search') ?? '').toLowerCase().split(/\s+/).filter(Boolean);
  const page = Number(query.get('page'));
  const allEntries = [...indexed.services.values()];
  const entries = allEntries.filter((entry) =>
    openId === null ? hasWords(words, () => searchTextOfService(entry)) : entry.id === openId,
  );
  const ids = new Set(entries.map(({ id }) => id));
  const concernsShownService = ({ service, object }: Pick<ReportedProblem, 'service' | 'object'>): boolean =>
    [service, object].some((ref) => ref !== undefined && ids.has(idOf(ref)));
  const isShown = (problem: ReportedProblem): boolean =>
    concernsShownService(problem) || (openId === null && hasWords(words, () => searchTextOfProblem(problem)));
  const tab = openId === null ? (query.get('tab') ?? 'services') : 'service';
  const requestedLayout = query.get('layout') ?? (entries.length > maxCards ? 'table' : 'cards');
  const layout = requestedLayout === 'table' && tab !== 'service' ? 'table' : 'cards';
  const peers = overview.source.kind === 'Host' ? overview.directors.slice(1) : [];
  return {
    ...rest,
    layout,
    // A search for an IP address may mean a client, whose connections the page can then look up.
    client: tryParseIpAddress(words.join(' ')),
    source: overview.source,
    readAtMs: Date.parse(overview.readAt),
    windowMs,
    times: history.times,
    gaps: overview.gaps,
    problems: viewProblems(causes, isShown, {
      tab,
      page,
      serviceIdOf: (service) => indexed.services.get(idOf(service))?.id,
    }),
    totals: {
      problems: causes.length,
      services: allEntries.length,
      servicesByState: countStates(allEntries.filter(({ service }) => isMeantToServe(service))),
      servers: sumCounts(allEntries),
      traffic: indexed.traffic,
      history: readTrafficHistory(history, totalGroup),
    },
    directors: overview.directors.map((director) => ({
      ...director,
      history: readTrafficHistory(history, directorGroup, director.name),
    })),
    pools: overview.pools,
    services: paginate(
      tab === 'services' || tab === 'service' ? entries : [],
      { page, size: pageSizes[layout] },
      ({ id, service, servers }) =>
        viewService(
          { id, service: withPeers(service, peers), servers: layout === 'table' ? new Map() : servers },
          history,
          tab === 'service' ? { page } : { words },
        ),
    ),
    events: overview.events
      .filter((event) => openId === null || concernsShownService(event))
      .slice(-maxEvents)
      .toReversed(),
  };
}

/**
 * Selects the problems for a screen. Above the services and directors, each cause has only its first problem, so that
 * one fault that affects many objects does not hide another.
 */
function viewProblems(
  causes: readonly ProblemGroup[],
  isShown: (problem: ReportedProblem) => boolean,
  {
    tab,
    page,
    serviceIdOf,
  }: {
    readonly tab: string;
    readonly page: number;
    readonly serviceIdOf: (service: ObjectRef) => string | undefined;
  },
): PageView['problems'] {
  const isOnTop = tab !== 'problems' && tab !== 'service';
  const groups = causes.flatMap(({ reason, problems, effects }) => {
    const members = [...problems, ...effects].filter(isShown);
    // What is an error for one service may be only a warning for the one that is shown.
    const severity = members.some((member) => member.severity === 'error') ? 'error' : 'warning';
    return members.length === 0 ? [] : { cause: { reason, severity } as const, members };
  });
  const listed = groups.flatMap(({ cause, members }) =>
    (isOnTop ? members.slice(0, 1) : members).map((problem) => ({
      problem,
      cause,
      omittedCount: isOnTop ? members.length - 1 : 0,
    })),
  );
  const paging = {
    page: tab === 'problems' ? page : 1,
    size: isOnTop ? pageSizes.problemsOnTop : pageSizes.problems,
  };
  return {
    ...paginate(listed, paging, ({ problem, ...rest }) => ({
      ...problem,
      ...rest,
      serviceId: problem.service && serviceIdOf(problem.service),
    })),
    causeCount: groups.length,
  };
}

/**
 * Adds the other directors to a service of a standalone host. Of these peers, a host knows only the overall state and
 * the VIPs.
 */
function withPeers(
  service: ServiceEntry['service'],
  peers: readonly DirectorOverview[],
): ServiceEntry['service'] {
  const isServiceVip = (vip: string): boolean => service.addresses.some(({ ip }) => ip === vip);
  const others = peers.map(({ name, state, reason, message, addresses }) => ({
    name,
    state,
    reason,
    message,
    addresses: addresses?.filter(isServiceVip),
  }));
  return { ...service, directors: [...service.directors, ...others] };
}

/**
 * Builds the view of one service. Only a few real servers fit in the list of services: those that match the search come
 * first, then the failing and draining ones.
 */
function viewService(
  { id, service, servers }: ServiceEntry,
  history: History,
  selection: { readonly page: number } | { readonly words: readonly string[] },
): ServiceView {
  const isDetail = 'page' in selection;
  // The detail page also shows the servers that have left, as long as the history has figures of them.
  const goneServerKeys = isDetail
    ? history.listNames(id).filter((key) => key !== totalKey && !servers.has(key))
    : [];
  const rankOf = (key: string): number => {
    const server = servers.get(key);
    if (server === undefined) return 4;
    const text = [server.address, server.podName, server.nodeName].join(' ').toLowerCase();
    if (!isDetail && selection.words.some((word) => text.includes(word))) return 0;
    return { Failing: 1, Draining: 2, Serving: 3, Idle: 3 }[server.state];
  };
  const keys = [...servers.keys(), ...goneServerKeys]
    .map((key) => ({ key, rank: rankOf(key) }))
    .toSorted((a, b) => a.rank - b.rank || compareNames(a.key, b.key));
  const paging = isDetail
    ? { page: selection.page, size: pageSizes.serversInDetail }
    : { page: 1, size: pageSizes.serversInList };
  const { items, ...position } = paginate(keys, paging, ({ key }) => key);
  const viewServer = (key: string): ServerView => {
    const server = servers.get(key) ?? ({ ...parseServerKey(key), state: 'Gone', reason: 'Gone' } as const);
    return {
      ...server,
      address: withoutZeroPort(server.address),
      history: readServerHistory(history, id, key),
    };
  };
  return {
    ...service,
    id,
    // How directors know that the service serves clients: from real traffic, or from a probe through the VIP.
    proof: describeServingProof(service),
    history: readTrafficHistory(history, id),
    // Within a page, a row keeps its place when its state changes.
    servers: { ...position, items: items.toSorted(compareNames).map(viewServer) },
  };
}

/** A page that does not exist becomes the nearest one. */
function paginate<Item, Shown>(
  all: readonly Item[],
  { page: requestedPage, size }: { readonly page: number; readonly size: number },
  show: (item: Item) => Shown,
): Paged<Shown> {
  const page = Math.max(1, Math.min(Math.trunc(requestedPage) || 1, Math.ceil(all.length / size)));
  const items = all.slice((page - 1) * size, page * size).map(show);
  return { items, total: all.length, page, pageSize: size };
}

function hasWords(words: readonly string[], describe: () => readonly (string | undefined)[]): boolean {
  if (words.length === 0) return true;
  const text = describe().join(' ').toLowerCase();
  return words.every((word) => text.includes(word));
}

function searchTextOfService({ id, service, servers }: ServiceEntry): (string | undefined)[] {
  return [
    id,
    service.state,
    service.reason,
    ...service.ports,
    ...service.addresses.flatMap(({ ip, pool }) => [ip, pool]),
    ...service.directors.map(({ name }) => name),
    ...(service.listeners ?? []).map(({ hostname }) => hostname),
    ...(service.routes ?? []).flatMap(({ hostnames }) => hostnames),
    ...[...servers.values()].flatMap((server) => [
      server.ipvsService,
      server.address,
      server.podName,
      server.nodeName,
      server.state,
    ]),
  ];
}

function searchTextOfProblem(problem: ReportedProblem): (string | undefined)[] {
  const name = (ref: ObjectRef | undefined): string | undefined => ref && idOf(ref);
  const { object, service, reason, message, location, directors = [] } = problem;
  return [name(object), name(service), reason, message, location, ...directors];
}

function sumCounts(entries: readonly ServiceEntry[]): ServerCounts {
  const sum = (key: keyof ServerCounts): number =>
    entries.reduce((total, { service }) => total + (service.counts?.[key] ?? 0), 0);
  return { total: sum('total'), serving: sum('serving'), failing: sum('failing'), draining: sum('draining') };
}

function countStates(entries: readonly ServiceEntry[]): PageView['totals']['servicesByState'] {
  const groups = Map.groupBy(entries, ({ service }) => service.state);
  return Object.fromEntries([...groups].map(([state, { length }]) => [state, length]));
}
