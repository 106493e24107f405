import type { ObjectRef } from '#api';
import type { ConnectionFilter, ConnectionList } from './connections.ts';
import type { Overview } from './overview.ts';

export interface OverviewQuery {
  /** Leaves out the services of other namespaces. @default all that the caller may read */
  readonly namespace?: string | undefined;
  /**
   * `Statuses` asks no director. `Services` adds the live figures of directors and services. `RealServers` adds the
   * list of real servers to each service.
   */
  readonly detail: 'Statuses' | 'Services' | 'RealServers';
  /**
   * One service that gets its real servers and live figures whatever `detail` is: its `object`, or one of its
   * VirtualServices. The others are still listed. It may also be a route. A name that does not exist is no error.
   */
  readonly focus?: ObjectRef | undefined;
}

/** Reads the overview of a host or a cluster. Whatever cannot be read is listed in `gaps` of the overview. */
export interface OverviewSource {
  /** @throws LvsError when nothing at all can be read */
  read(query: OverviewQuery): Promise<Overview>;
  /**
   * Yields an overview at once, and then about every `intervalMs`, until the signal aborts or the caller leaves the
   * loop. A slow caller gets only the newest. After the first overview, a failure is only reported in `gaps`.
   * @throws LvsError as `read` does, before the first overview
   */
  follow(
    query: OverviewQuery,
    options: { readonly intervalMs: number; readonly signal: AbortSignal },
  ): AsyncIterable<Overview>;
  /** Searches the connection table of each director. @throws LvsError as `read` does, and for an unknown name */
  findConnections(filter: ConnectionFilter): Promise<ConnectionList>;
  close(): Promise<void>;
}
