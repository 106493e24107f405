import { isLvsError, attempt, type Logger } from '#base';
import { coversNodePaths, type NodePaths, type ObservedLink } from '#host-network';
import type { HostOptions } from './host-state.ts';

/** Maintains the macvlan devices through which directors reach the pods on each other's nodes (`NodePaths`). */
export class NodePathReconciler {
  readonly #hostNetwork: HostOptions['hostNetwork'];
  readonly #logger: Logger;
  /** The paths that were last created, and the host's links at that time. */
  #created: { readonly paths: NodePaths; readonly links: readonly ObservedLink[] } | undefined;
  /** False after the kernel has rejected the devices. */
  canCreateDevices = true;

  constructor(hostNetwork: HostOptions['hostNetwork'], logger: Logger) {
    this.#hostNetwork = hostNetwork;
    this.#logger = logger;
  }

  /**
   * Announces the path to this director's pods on the LAN, or tries again to create devices that the kernel has
   * rejected.
   * @returns whether that retry has succeeded
   */
  refresh(): boolean {
    const paths = this.#created?.paths;
    if (paths === undefined) return false;
    if (!this.canCreateDevices)
      return (this.canCreateDevices = !isLvsError(attempt(() => this.#create(paths))));
    this.#hostNetwork.announceNodePath(paths);
    return false;
  }

  /** Creates the missing devices. @returns false if the kernel rejects them in this call */
  ensureDevices(paths: NodePaths | undefined, links: readonly ObservedLink[]): boolean {
    // `routingGuard` repeats this call when another program deletes the routes of the paths.
    this.#hostNetwork.routingGuard.registerSetUp('nodePaths', paths && (() => this.#create(paths)));
    if (paths === undefined || (paths === this.#created?.paths && links === this.#created.links)) return true;
    this.#created = { paths, links };
    if (coversNodePaths(this.#hostNetwork.routes.listNodePaths(), paths)) return true;
    try {
      this.#create(paths);
      return true;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.#logger.warn(
        'pods on directors get no clients, since the kernel has no devices for the path to them',
        {
          error,
        },
      );
      this.canCreateDevices = false;
      return false;
    }
  }

  #create(paths: NodePaths): void {
    this.#hostNetwork.makeNodePaths(paths);
    this.#hostNetwork.announceNodePath(paths);
  }
}
