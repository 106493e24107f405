/** What the browser gets for one screen. Server and page come from one build, so this is no public format. */
import type {
  DirectorOverview,
  MissingData,
  Overview,
  OverviewEvent,
  PoolOverview,
  ProblemGroup,
  ReportedProblem,
  RealServerOverview,
  ServerCounts,
  ServiceOverview,
  State,
  Traffic,
} from '#overview';

/** One value for each of `PageView.times`; null where it is unknown. */
export type Series = readonly (number | null)[];

export interface TrafficHistory {
  /** New connections per second. */
  readonly rate: Series;
  /** Active connections. */
  readonly active: Series;
  readonly bytesIn: Series;
  readonly bytesOut: Series;
}

export type ServerState = RealServerOverview['state'];

export interface ServerHistory {
  /** New connections per second. */
  readonly rate: Series;
  readonly active: Series;
  readonly weight: Series;
  readonly state: readonly (ServerState | null)[];
}

export interface ServerView extends Omit<RealServerOverview, 'state'> {
  /** `Gone` means that the server is no longer listed, and only its history remains. */
  readonly state: ServerState | 'Gone';
  readonly history: ServerHistory;
}

export interface ServiceView extends Omit<ServiceOverview, 'realServers'> {
  /** `KIND/NAMESPACE/NAME` */
  readonly id: string;
  /** What has shown that the service works, such as client traffic or a probe through its VIP. */
  readonly proof: string | undefined;
  readonly history: TrafficHistory;
  readonly servers: Paged<ServerView>;
}

export interface ProblemView extends ReportedProblem {
  /** The group under which `status` lists the problem: the reason of its cause, and the worst severity that is shown. */
  readonly cause: Pick<ProblemGroup, 'reason' | 'severity'>;
  /** In the list of the most urgent problems, the number of others with this cause, which are left out. */
  readonly omittedCount: number;
  /** The id of the problem's service, if the overview has that service. */
  readonly serviceId: string | undefined;
}

export interface Paged<Item> {
  readonly items: readonly Item[];
  readonly total: number;
  /** From 1. */
  readonly page: number;
  readonly pageSize: number;
}

export interface PageView {
  /** Set if the search is an IP address, which may be that of a client. */
  readonly client?: string | undefined;
  readonly source: Overview['source'];
  /** By the clock of the source, as are all times. */
  readonly nowMs: number;
  readonly readAtMs: number;
  readonly intervalMs: number;
  /** Why the data is out of date, if it is. */
  readonly staleness: string | undefined;
  /** How far back the history reaches. */
  readonly windowMs: number;
  /** The times of the samples in each `Series`. */
  readonly times: readonly number[];
  /** Notes on what could not be read, and so is missing from the page. */
  readonly gaps: readonly MissingData[];
  /**
   * The problems of the service whose page is open, or else all that match the search. Those with one cause follow each
   * other, and count once in `causeCount`.
   */
  readonly problems: Paged<ProblemView> & { readonly causeCount: number };
  readonly totals: {
    /** Problems with one cause count once, as in `status`. */
    readonly problems: number;
    readonly services: number;
    readonly servicesByState: Readonly<Partial<Record<State, number>>>;
    readonly servers: ServerCounts;
    readonly traffic: Traffic | undefined;
    readonly history: TrafficHistory;
  };
  readonly directors: readonly (DirectorOverview & { readonly history: TrafficHistory })[];
  readonly pools: readonly PoolOverview[];
  /** With `table`, the services have no `servers`. */
  readonly layout: 'cards' | 'table';
  /** Only the open service, if one is asked for. */
  readonly services: Paged<ServiceView>;
  /** The newest comes first. */
  readonly events: readonly OverviewEvent[];
}
