/** What came of requests since the last time somebody asked. Shared by the program and its driver. */
export interface LoadCounts {
  readonly answered: number;
  readonly failed: number;
  readonly byServer: Readonly<Record<string, number>>;
  /** New connections, by server. */
  readonly opened: Readonly<Record<string, number>>;
  readonly meanMs: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Clients that send several requests on one connection, and keep it open afterwards. */
export interface Browsers {
  readonly requests: number;
  readonly pauseMs: number;
  readonly idleMs: number;
}
