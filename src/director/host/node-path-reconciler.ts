import { isLvsError, attempt, type Logger } from '#base';
import { coversNodePaths, type NodePaths, type ObservedLink } from '#host-network';
import type { HostOptions } from './host-state.ts';

/** Maintains the devices through which directors reach each other's pods (`NodePaths`). */
export class NodePathReconciler {
  readonly #link: HostOptions['link'];
  readonly #logger: Logger;
  /** The paths that were last created, and the host's links at that time. */
  #made: { readonly paths: NodePaths; readonly links: readonly ObservedLink[] } | undefined;
  /** False after the kernel has rejected the devices. */
  isPossible = true;

  constructor(link: HostOptions['link'], logger: Logger) {
    this.#link = link;
    this.#logger = logger;
  }

  /** Announces the path to this director's pods, or tries rejected devices again. @returns whether they exist now */
  refresh(): boolean {
    const paths = this.#made?.paths;
    if (paths === undefined) return false;
    if (!this.isPossible) return (this.isPossible = !isLvsError(attempt(() => this.#make(paths))));
    this.#link.announceNodePath(paths);
    return false;
  }

  /** Creates the missing devices. @returns false if the kernel rejects them in this call */
  keep(paths: NodePaths | undefined, links: readonly ObservedLink[]): boolean {
    this.#link.guard.keep('nodePaths', paths && (() => this.#make(paths)));
    if (paths === undefined || (paths === this.#made?.paths && links === this.#made.links)) return true;
    this.#made = { paths, links };
    if (coversNodePaths(this.#link.routes.listNodePaths(), paths)) return true;
    try {
      this.#make(paths);
      return true;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.#logger.warn(
        'pods on directors get no clients, since the kernel has no devices for the path to them',
        {
          error,
        },
      );
      this.isPossible = false;
      return false;
    }
  }

  #make(paths: NodePaths): void {
    this.#link.makeNodePaths(paths);
    this.#link.announceNodePath(paths);
  }
}
