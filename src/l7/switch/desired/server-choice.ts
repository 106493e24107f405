import type { BalancingPolicyResource, HealthCheckSpec, ObjectRef } from '#api';
import { Caches, type IpAddress } from '#base';
import { isPanicking, isQuorumMet, probeSpecOf, tlsReferences, type Check } from '#health/pure';
import { findCheckProblem, quorumOf, buildServerCheck, type Rejection } from '#plan';

/** Servers that are checked in the same way. */
export interface ServerGroup {
  /** The prefix of the ids of their checks. */
  readonly id: string;
  /** The display name of their backend. Sorry servers have none. */
  readonly backend?: string;
  readonly namespace: string;
  readonly servers: readonly ServerAddress[];
  readonly check: CheckWithOrigin | undefined;
}

export type BackendCheck = Check & { readonly backend: string | undefined; readonly server: string };

export interface ServerAddress {
  readonly ip: IpAddress;
  readonly port: number;
}

/** A health check, with the object and field that define it. */
export interface CheckWithOrigin {
  readonly spec: HealthCheckSpec;
  readonly object: ObjectRef;
  readonly path: readonly string[];
}

export interface ServerSelectorOptions {
  /** Whether a server passes its check, by the id of the check. */
  readonly isUp: (check: string) => boolean;
  /** Whether a server gets requests now, by `198.51.100.11:8080`. */
  readonly isServed: (server: string) => boolean;
  /**
   * Whether a server counts as up when its check starts. It returns the same as `isServed`. It is a separate function
   * because it matters only while the check is new, so a call does not make the choice of servers depend on the result.
   */
  readonly beginsUp: (server: string) => boolean;
  readonly reject: (rejection: Rejection) => void;
}

/** Selects the servers that get requests by their health, and collects the health checks that this needs. */
export class ServerSelector {
  readonly #options: ServerSelectorOptions;
  readonly #caches = new Caches();
  readonly #checks = new Map<string, BackendCheck>();

  /** The real servers that passed their check in the last `choose`. */
  healthy: readonly string[] = [];

  constructor(options: ServerSelectorOptions) {
    this.#options = options;
  }

  /** The checks of all servers that were passed to `choose` so far. */
  get checks(): readonly BackendCheck[] {
    return [...this.#checks.values()];
  }

  /** @param sorry the sorry servers, which take over when the quorum is lost, or undefined if there are none */
  choose(
    group: ServerGroup,
    sorry: ServerGroup | undefined,
    { quorum, panicThresholdPercent = 0 }: BalancingPolicyResource['spec'] = {},
  ): readonly string[] {
    const all = socketsOf(group);
    const up = this.#listHealthy(group);
    this.healthy = up;
    if (sorry !== undefined) {
      const healthySorryServers = this.#listHealthy(sorry);
      const isUsed = (socket: string) => this.#options.isServed(socket);
      const wasQuorumMet = socketsOf(sorry).some(isUsed) ? false : all.some(isUsed) ? true : undefined;
      const members = all.map((socket) => ({ isUp: up.includes(socket), configuredWeight: 1 }));
      if (!isQuorumMet(quorumOf(quorum), members, wasQuorumMet) && healthySorryServers.length > 0)
        return healthySorryServers;
    }
    // If no server passes, the check is more likely wrong than all servers, so all are used.
    return up.length === 0 || isPanicking(panicThresholdPercent, up.length, all.length) ? all : up;
  }

  #listHealthy(group: ServerGroup): readonly string[] {
    const { check } = group;
    if (check === undefined || !this.#canRun(check)) return socketsOf(group);
    return socketsOf({
      servers: group.servers.filter((server) => this.#isHealthy(group, check.spec, server)),
    });
  }

  /**
   * Whether the L7 switch can run a check. If not, this reports the problem, and the caller counts all servers as
   * healthy.
   */
  #canRun({ spec, object, path }: CheckWithOrigin): boolean {
    const problem =
      spec.script === undefined
        ? findCheckProblem(spec)
        : { path: ['script'], message: 'The L7 switch runs no scripts; use another check.' };
    const probeSpecResult = probeSpecOf(spec);
    const needsSecrets = probeSpecResult.ok && tlsReferences(probeSpecResult.spec?.tls) !== undefined;
    if (problem === undefined && !needsSecrets) return true;
    this.#options.reject({
      object,
      severity: 'error',
      path: [...path, ...(problem?.path ?? [])],
      reason: 'HealthCheckInvalid',
      message:
        problem?.message ??
        'The check needs certificates, which the L7 switch does not read; use another check.',
    });
    return false;
  }

  #isHealthy(group: ServerGroup, spec: HealthCheckSpec, { ip, port }: ServerAddress): boolean {
    const check = buildServerCheck(spec, { rip: ip, vip: ip, port }, this.#caches);
    if (check === undefined) return true;
    const { probe, policy, initialState } = check;
    const { backend, namespace: tenant } = group;
    const server = formatSocket(ip, port);
    // A restart or a new check must not remove a server that currently gets requests.
    const start: Check['start'] = this.#options.beginsUp(server)
      ? { kind: 'kept', isUp: true }
      : { kind: 'new', initialState };
    const id = `${group.id} ${server}`;
    this.#checks.set(id, { id, backend, server, probe, policy, tenant, start });
    return this.#options.isUp(id);
  }
}

export function formatSocket(ip: IpAddress, port: number): string {
  return ip.includes(':') ? `[${ip}]:${port}` : `${ip}:${port}`;
}

function socketsOf({ servers }: Pick<ServerGroup, 'servers'>): readonly string[] {
  return servers.map(({ ip, port }) => formatSocket(ip, port)).toSorted();
}
