import type { ObjectRef } from '#api';
import { formatTime, listEdits, withoutZeroPort } from '#base';
import { isSwitchServer } from '#cluster';
import { isDecliningClients } from '#health/pure';
import {
  describeFailure,
  describeServerCheck,
  noHealthMemory,
  type DesiredRealServer,
  type DesiredState,
  type DrainRecord,
  type HealthMemory,
  type ServerHealth,
  type ServiceHealth,
} from '#plan';
import type { TransitionKeys } from '#runtime';

/** A change in the state of a real server or service, which is reported as a Kubernetes event and in the log. */
export interface Transition {
  /** The VirtualService, unless it was deleted before this process started. */
  readonly owner: ObjectRef | undefined;
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  /** The text of the event, or undefined if only the log has the transition. */
  readonly message: string | undefined;
  /** The message of the log line. */
  readonly line: string;
  /** The structured fields of the log line. */
  readonly keys: TransitionKeys;
}

/**
 * Overrides for the transitions of an L7 switch (an HAProxy pod) on a new port: they are logged, but are no warning and
 * no event. The switch opens a new port only with its next reload, so its first probes are expected to fail.
 */
const expectedFailure = { type: 'Normal', message: undefined } as const;

/**
 * Finds the transitions of servers and services from one reconcile to the next. A service has its quorum while enough
 * of its servers are up. In panic mode (`isPanicking`), so few are up that the health checks are ignored. The `declared` of
 * a `ServiceHealth` is the service as the objects declare it.
 */
export class HealthTransitions {
  #last: HealthMemory = noHealthMemory;
  /**
   * The services whose loss of quorum has been reported. `isQuorumMet` alone does not show that, because a new service
   * also lacks its quorum until it is probed.
   */
  readonly #withoutQuorum = new Set<string>();

  // Yields the transitions since the last call.
  *update(memory: HealthMemory): Generator<Transition> {
    const before = this.#last.services;
    const { services } = memory;
    this.#last = memory;
    if (before === services) return;
    for (const key of this.#withoutQuorum) if (!services.has(key)) this.#withoutQuorum.delete(key);
    for (const { key, oldValue: last, newValue: health } of listEdits(before, services)) {
      if (health === undefined) continue;
      yield* compareServers(key, last, health);
      yield* this.#compareQuorum(key, last, health);
    }
  }

  *#compareQuorum(
    key: string,
    last: ServiceHealth | undefined,
    health: ServiceHealth,
  ): Generator<Transition> {
    const isLost = !health.isQuorumMet;
    const hasQuorumChanged = isLost !== this.#withoutQuorum.has(key);
    const hasPanicChanged = health.isPanicking !== (last?.isPanicking === true && areAllServersProbed(last));
    if (hasPanicChanged && (!health.isPanicking || areAllServersProbed(health)))
      yield describeService(key, health, health.isPanicking ? 'HealthIgnored' : 'HealthHeeded');
    if (!hasQuorumChanged || (isLost && last?.isQuorumMet !== true && !areAllServersProbed(health))) return;
    if (isLost) this.#withoutQuorum.add(key);
    else this.#withoutQuorum.delete(key);
    const transition = describeService(key, health, isLost ? 'QuorumLost' : 'QuorumRegained');
    const servers = [...health.declared.realServers.values()];
    const isSwitchStarting = last?.isQuorumMet !== true && servers.some(({ owner }) => isSwitchServer(owner));
    yield isSwitchStarting ? { ...transition, ...expectedFailure } : transition;
  }
}

/**
 * Finds the servers that have got weight 0 because they refuse connections, and those that have their weight back.
 * `refusal` is set on a server while it has weight 0 for that cause.
 */
export function* findRefusalTransitions(
  before: DesiredState['services'] | undefined,
  after: DesiredState['services'],
  { services }: DesiredState,
): Generator<Transition> {
  for (const { key: ipvsService, oldValue, newValue } of listEdits(before, after)) {
    const { owner, realServers = [] } = services.get(ipvsService) ?? {};
    for (const [realServer, { config }] of realServers) {
      const [wasOut, isOut] = [oldValue, newValue].map(
        (service) => service?.realServers.get(realServer)?.refusal !== undefined,
      );
      if (wasOut === isOut || (wasOut && config.weight === 0)) continue;
      const [type, reason, line, cause] = refusalTransitions[isOut ? 'out' : 'back'];
      const message = `${withoutZeroPort(realServer)} ${line}: ${cause}.`;
      yield {
        owner,
        type,
        reason,
        message,
        line: `real server ${line}`,
        keys: { ipvsService, realServer, cause },
      };
    }
  }
}

export const refusalCause = 'its port refuses connections';

const refusalTransitions = {
  out: ['Warning', 'ConnectionsRefused', 'gets no new clients', refusalCause],
  back: ['Normal', 'ServerUp', 'gets new clients again', 'it accepts connections, or no other is left'],
} as const;

/**
 * Returns `Unprobed` for a server that is down without a failure reason, because this process has not probed it yet.
 */
function stateOf({ isUp, checkState }: ServerHealth): 'Up' | 'Down' | 'Unprobed' {
  if (isUp) return 'Up';
  return checkState?.isUp === false && checkState.reason === undefined ? 'Unprobed' : 'Down';
}

function areAllServersProbed({ servers, counts }: ServiceHealth): boolean {
  return counts.total > 0 && [...servers.values()].every((server) => stateOf(server) !== 'Unprobed');
}

function* compareServers(
  ipvsService: string,
  last: ServiceHealth | undefined,
  { declared, servers }: ServiceHealth,
): Generator<Transition> {
  for (const [realServer, health] of servers) {
    const previous = last?.servers.get(realServer);
    const state = stateOf(health);
    // A new server that starts as up has not changed.
    if (state === 'Unprobed' || state === (previous === undefined ? 'Up' : stateOf(previous))) continue;
    const server = declared.realServers.get(realServer);
    if (server === undefined) continue;
    const { cause, ...transition } =
      state === 'Up'
        ? describeUp(server)
        : describeDown(server, health, declared.policy.expectedUp !== undefined);
    // A server that comes up at its first probe is only logged, because such events would crowd out the others.
    // `isProven` means that a probe has already decided the server's state.
    const isEvent = state === 'Down' || previous?.checkState?.isProven === true;
    const message = isEvent
      ? `${withoutZeroPort(realServer)} is ${state.toLowerCase()}: ${cause}.`
      : undefined;
    const reason = state === 'Down' ? health.checkState?.reason : undefined;
    const keys = { ipvsService, realServer, cause, ...(reason !== undefined && { reason }) };
    const isSwitchStarting = previous?.isUp !== true && state === 'Down' && isSwitchServer(server.owner);
    yield { ...transition, owner: declared.owner, message, keys, ...(isSwitchStarting && expectedFailure) };
  }
}

type ServerTransition = Pick<Transition, 'type' | 'reason' | 'line'> & { readonly cause: string };

function describeUp(server: DesiredRealServer): ServerTransition {
  const check = describeServerCheck(server);
  const cause = check === undefined ? 'it has no health check' : `${check}: passed`;
  return { type: 'Normal', reason: 'ServerUp', line: 'real server is up', cause };
}

function describeDown(
  server: DesiredRealServer,
  health: ServerHealth,
  hasStandbys: boolean,
): ServerTransition {
  // Two failures are expected, and are no warning. One is that of a server that is out of use anyway, such as a
  // terminating pod. The other is that of a database primary that has become a replica (a standby), and responds to the
  // check that it wants no clients.
  const isOutOfUse = server.intent !== 'Serving' && server.intent !== 'Drained' && !server.isSorry;
  const isExpected = isOutOfUse || (hasStandbys && isDecliningClients(health.checkState?.reason));
  const cause = describeFailure(server, health) ?? 'it has failed too often';
  return {
    type: isExpected ? 'Normal' : 'Warning',
    reason: 'ServerDown',
    line: 'real server is down',
    cause,
  };
}

const serviceTransitions = {
  QuorumLost: ['Warning', 'quorum is lost'],
  QuorumRegained: ['Normal', 'quorum is regained'],
  HealthIgnored: ['Warning', 'panic mode begins, so failing servers get clients too'],
  HealthHeeded: ['Normal', 'panic mode ends'],
} as const;

function describeService(
  ipvsService: string,
  { declared, counts, isSorryServing }: ServiceHealth,
  reason: keyof typeof serviceTransitions,
): Transition {
  const [type, line] = serviceTransitions[reason];
  const sorry = isSorryServing ? '; the backup or sorry server takes over' : '';
  const cause = `${counts.up} of ${counts.total} real servers are up${sorry}`;
  const message = `${ipvsService}: ${line}: ${cause}.`;
  return { owner: declared.owner, type, reason, message, line, keys: { ipvsService, cause } };
}

/** The text for each reason of a drain, as a clause without a full stop. */
export const drainCauses: Readonly<Record<string, string>> = {
  Removed: 'its object or endpoint is gone',
  Drained: 'it is drained',
  ServiceRemoved: 'its address or port was removed',
};

export function describeDrainStart(
  { service, realServer, reason, deadlineMs }: DrainRecord,
  owner: ObjectRef | undefined,
): Transition {
  return {
    owner,
    type: 'Normal',
    reason: 'DrainStarted',
    message: owner && `${withoutZeroPort(realServer)} began to drain.`,
    line: 'real server begins to drain',
    keys: { ipvsService: service, realServer, cause: drainCauses[reason], deadline: formatTime(deadlineMs) },
  };
}

/**
 * Describes the end of a drain. With `isBack`, the server has stayed in the kernel and no longer drains. With `isLate`,
 * the deadline of the drain has passed.
 */
export function describeDrainEnd(
  { service, realServer }: DrainRecord,
  owner: ObjectRef | undefined,
  { isBack, isLate }: { readonly isBack: boolean; readonly isLate: boolean },
): Transition {
  const cause = isLate ? 'the deadline has passed' : 'no active connection is left';
  return {
    owner,
    type: 'Normal',
    reason: 'DrainEnded',
    message: owner && `${withoutZeroPort(realServer)} ${isBack ? 'no longer drains' : 'was removed'}.`,
    line: isBack ? 'real server no longer drains' : 'real server is drained and removed',
    keys: { ipvsService: service, realServer, ...(!isBack && { cause }) },
  };
}
