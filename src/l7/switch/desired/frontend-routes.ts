import type { Listener } from '../configuration/listener.ts';
import type { RouteMap } from '../configuration/route-map.ts';
import { findListenerHostname } from '../routes/listener-hosts.ts';
import { buildDecision, type TableEdit } from '../routes/route-table.ts';
import { Tally, type UseDelta } from '../routes/tally.ts';
import type { BackendUses } from './backend-uses.ts';
import type { WeightedBackend } from './backends.ts';
import { describeListener } from './desired-state.ts';
import type { Matches, RoutedPort } from './port-layers.ts';

/** Where a route sends a request that it matches: its backends with their weights. */
type Outcome = readonly WeightedBackend[];

/**
 * Puts the routing tables of the listeners of one frontend into HAProxy's route map. A request belongs to one listener
 * by its host, and sees only the routes of that listener.
 */
export class FrontendRoutes {
  readonly port: RoutedPort;
  readonly #frontendNumber: number;
  readonly #map: RouteMap<Outcome>;
  readonly #backendUses: BackendUses;
  /** The hostnames of its listeners, or undefined if it has only one. */
  readonly #listenerHostnames: ReadonlySet<string> | undefined;
  /** The depths of the frontend's wildcard hosts, such as 2 for `*.example.org`. */
  readonly #wildcardDepths = new Tally<number>();
  /** The namespaces that have gRPC backends here. Each is a tenant, which has a short identifier in the route map. */
  readonly #grpcTenants = new Tally<string>();
  #listener: Listener | undefined;

  constructor(
    port: RoutedPort,
    number: number,
    { map, uses }: { readonly map: RouteMap<Outcome>; readonly uses: BackendUses },
  ) {
    this.port = port;
    this.#frontendNumber = number;
    this.#map = map;
    this.#backendUses = uses;
    // `handOvers` has a key for the hostname of each listener of the port.
    this.#listenerHostnames = port.handOvers.size < 2 ? undefined : new Set(port.handOvers.keys());
    // A listener without routes still gets an entry for its hostname, so that no less specific listener responds for
    // its hosts.
    for (const host of this.#listenerHostnames ?? []) this.#countHost(host, host, 1);
  }

  /** Adds (`step` 1) or removes (-1) what these matches use: their backends, and the long timeouts of gRPC. */
  countUses(matches: Matches, step: UseDelta): void {
    for (const { outcome } of matches) {
      this.#backendUses.count(outcome, this.port.drainMs, step);
      const tenant = outcome.find(({ backend }) => backend.hasStreams === true)?.rule?.namespaceTag;
      if (tenant !== undefined) this.#grpcTenants.count(tenant, tenant, step);
    }
  }

  /**
   * Applies the changes of a listener's table to the map.
   * @param hostname that of the listener with the changed table
   */
  edit(hostname: string, edits: readonly TableEdit<Outcome>[]): void {
    const names = this.#listenerHostnames;
    for (const { host, path, matches } of edits) {
      if (names !== undefined && findListenerHostname(host, names) !== hostname) continue;
      const location = { listener: this.#frontendNumber, host, path };
      if (path === undefined) {
        if (names?.has(host) !== true) this.#countHost(host, hostname, matches === undefined ? -1 : 1);
      } else if (matches === undefined) this.#map.remove(location);
      else this.#map.setDecision(location, buildDecision(matches));
    }
  }

  /** Returns the settings of the frontend. The result is the same object as before unless they have changed. */
  commit(): Listener {
    const isChanged = [this.#wildcardDepths.commit(), this.#grpcTenants.commit()].some(
      (result) => result.haveKeysChanged,
    );
    if (this.#listener === undefined || isChanged)
      this.#listener = describeListener(this.port, {
        wildcardLabels: [...this.#wildcardDepths.values.values()].toSorted((a, b) => a - b),
        grpcTenants: [...this.#grpcTenants.values.keys()].toSorted(),
      });
    return this.#listener;
  }

  #countHost(host: string, hostname: string, step: UseDelta): void {
    const location = { listener: this.#frontendNumber, host };
    if (step > 0) this.#map.addHost(location, this.#listenerHostnames && hostname);
    else this.#map.remove(location);
    if (!host.startsWith('*.')) return;
    const labels = host.split('.').length - 1;
    this.#wildcardDepths.count(String(labels), labels, step);
  }
}
