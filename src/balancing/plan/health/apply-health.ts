import { Caches, cacheSlot, emptyMap, isEqualJson, listEdits, objectKey, withEdits } from '#base';
import { detectIsolation, type CheckState, type ServiceProbeCounts } from '#health/pure';
import { isAffectedByHealth } from '../checks/health-policy.ts';
import type { HealthMemory, HealthObservations, ServiceHealth } from './health-types.ts';
import { evaluateService } from './evaluate-service.ts';
import type { DesiredState, DesiredVirtualService } from '../types.ts';
import { isUnresponsive } from './isolation-grace.ts';

export const noHealthMemory: HealthMemory = {
  services: new Map(),
  isolation: undefined,
  isolatedUntilMs: undefined,
};

export interface HealthInput {
  /** The desired state as the objects describe it. */
  readonly desired: DesiredState;
  /** The results of the health checks, and the weights in the kernel. */
  readonly observations: HealthObservations;
  /** The health of the services after the last call. */
  readonly memory: HealthMemory;
  /** The services with a check state that has changed since the last call with these caches. @default all */
  readonly changed?: ReadonlySet<string> | undefined;
  /** The current time, on the monotonic clock that the health checks use. */
  readonly nowMs: number;
}

export interface AppliedHealth {
  /** The desired state with health applied. It is the input object if no service has health settings. */
  readonly desired: DesiredState;
  readonly memory: HealthMemory;
  /** The monotonic time at which the result changes without a new probe; undefined if never. */
  readonly wakeAtMs: number | undefined;
}

const lastEffective = cacheSlot<DesiredState>();

/**
 * Applies health to the desired state: failing servers get weight 0 or are removed, sorry servers replace them, and
 * slow start raises weights after a recovery. Unchanged parts keep their identity from the last result.
 */
export function applyHealth(input: HealthInput, caches = new Caches()): AppliedHealth {
  const { desired, observations, memory, changed, nowMs } = input;
  const detected = detectIsolation({
    ...countFailing(input, caches),
    isUplinkDown: observations.isUplinkDown,
    wasIsolated: memory.isolation !== undefined,
  });
  // A new process has no probe results before its second reconcile, so it relies on whether the previous one was
  // isolated.
  const isolation = detected ?? (observations.wasIsolated === true ? 'MostServersFail' : undefined);
  const isIsolated = isolation !== undefined;
  const hasIsolationChanged = isolation !== memory.isolation;
  const isolatedUntilMs = isIsolated ? undefined : hasIsolationChanged ? nowMs : memory.isolatedUntilMs;
  const wakeTimes = caches.map(wakeTimeOf, memory.services);
  const keys = new Set([
    ...caches.join(selectIfEdited, [desired.services, memory.services]).keys(),
    ...((hasIsolationChanged ? undefined : changed) ?? memory.services.keys()),
    ...[...wakeTimes].flatMap(([key, atMs]) => (nowMs >= atMs ? key : [])),
  ]);
  const edits = new Map<string, ServiceHealth | undefined>();
  const removedServices = [...keys].map((key) =>
    desired.services.has(key) ? undefined : memory.services.get(key),
  );
  // The nodes of a new service (`deliverTo: Node`) get no clients until kube-proxy has its rules. If a change of
  // `portGrouping` replaces a service whose nodes already had clients, its successor needs no such start delay.
  const regroupedKeys = new Set(
    removedServices.flatMap((health) =>
      health && hasStartedNodes(health) ? keyAcrossRegrouping(health.declared, true) : [],
    ),
  );
  const shared = { observations, isolation, isolatedUntilMs, nowMs };
  for (const key of keys) {
    const [service, before] = [desired.services.get(key), memory.services.get(key)];
    if (service === undefined || !isAffectedByHealth(service)) edits.set(key, undefined);
    else if (
      before === undefined ||
      hasIsolationChanged ||
      !isUnchanged(before, { service, view: observations, nowMs })
    ) {
      const isRegrouped = regroupedKeys.has(keyAcrossRegrouping(service, false));
      edits.set(key, evaluateService({ ...shared, key, service, before, isRegrouped }));
    }
  }
  caches.visits.count += keys.size;
  const services = withEdits(memory.services, edits);
  const effective = caches.join(effectiveServiceOf, [desired.services, services]);
  const wakeAtMs = [...caches.map(wakeTimeOf, services).values()].reduce((a, b) => Math.min(a, b), Infinity);
  return {
    desired: services.size === 0 ? desired : caches.keep(lastEffective, { ...desired, services: effective }),
    memory:
      services === memory.services && isolation === memory.isolation
        ? memory
        : { services, isolation, isolatedUntilMs },
    wakeAtMs: wakeAtMs === Infinity ? undefined : wakeAtMs,
  };
}

const hasStartedNodes = ({ declared, startsAtMs }: ServiceHealth) =>
  declared.policy.startDelayMs && startsAtMs === undefined;

/**
 * Pairs a removed service with the one that replaces it after a change of `portGrouping`. The two get the same key if
 * they have the same owner, and exactly one of them is a firewall mark service.
 */
const keyAcrossRegrouping = ({ owner, key }: DesiredVirtualService, isRemoved: boolean) =>
  `${objectKey(owner)} ${(key.kind === 'mark') === isRemoved}`;

/**
 * Selects the services that have changed since their health was evaluated. `declared` is the service from which it was
 * evaluated, and `effective` is the result.
 */
function selectIfEdited(service?: DesiredVirtualService, health?: ServiceHealth): true | undefined {
  return (
    (health === undefined ? service && isAffectedByHealth(service) : health.declared !== service) || undefined
  );
}

const wakeTimeOf = ({ wakeAtMs }: ServiceHealth) => wakeAtMs;
const effectiveServiceOf = (service?: DesiredVirtualService, health?: ServiceHealth) =>
  health?.effective ?? service;

/** Whether evaluating the service again would give the same result. */
function isUnchanged(
  before: ServiceHealth,
  now: {
    readonly service: DesiredVirtualService;
    readonly view: HealthObservations;
    readonly nowMs: number;
  },
): boolean {
  if (before.declared !== now.service) return false;
  if (before.wakeAtMs !== undefined && now.nowMs >= before.wakeAtMs) return false;
  for (const { entry, checkState } of before.servers.values()) {
    if (checkState === undefined) continue;
    const current = now.view.stateOf(entry);
    if (current !== checkState && (current === undefined || !isSameCheckState(current, checkState)))
      return false;
  }
  return true;
}

/** Ignores probe results that contradict the check state: they count only once there are enough in a row. */
function isSameCheckState(a: CheckState, b: CheckState): boolean {
  return isEqualJson({ ...a, contradictions: 0 }, { ...b, contradictions: 0 });
}

const lastCounts = cacheSlot<
  Pick<HealthInput, 'desired' | 'memory'> & { counts: ReadonlyMap<string, FailureCounts> }
>();

/** Input for `detectIsolation`: the servers that count as up, and whether their last probe got a response. */
function countFailing(
  { desired, observations, memory, changed }: HealthInput,
  caches: Caches,
): {
  readonly services: readonly ServiceProbeCounts[];
  readonly failingHosts: number;
} {
  const slot = caches.slot(lastCounts);
  const { last } = slot;
  const edited = [
    ...listEdits(last?.desired.services, desired.services),
    ...listEdits(last?.memory.services, memory.services),
  ];
  const edits = [...edited.map(({ key }) => key), ...(changed ?? memory.services.keys())].map((key) => {
    const [service, health] = [desired.services.get(key), memory.services.get(key)];
    return [key, service && health && countServiceFailures(service, health, observations)] as const;
  });
  const counts = withEdits(last?.counts ?? emptyMap, new Map(edits));
  slot.last = { desired, memory, counts };
  const failingHosts = caches.tally(hostsOf, counts).size;
  return { services: failingHosts === 0 ? [] : sumByVirtualService(counts.values()), failingHosts };
}

/** Adds up the ports of each VirtualService. They fail together, so they are not independent signs of isolation. */
function sumByVirtualService(counts: Iterable<FailureCounts>): readonly ServiceProbeCounts[] {
  return Array.from(Map.groupBy(counts, ({ owner }) => owner).values(), (ports) =>
    ports.reduce((a, b) => ({ ...a, serving: a.serving + b.serving, failing: a.failing + b.failing })),
  );
}

interface FailureCounts extends ServiceProbeCounts {
  readonly owner: string;
  /** The addresses of the failing servers. */
  readonly hosts: readonly string[];
}

const hostsOf = ({ hosts }: FailureCounts) => hosts;

function countServiceFailures(
  service: DesiredVirtualService,
  { servers }: ServiceHealth,
  view: HealthObservations,
): FailureCounts {
  let serving = 0;
  const hosts: string[] = [];
  for (const [serverKey, { entry, isUp, isCutOff, checkState: last }] of servers) {
    // A server that has fallen silent during the present isolation (`isCutOff`) still counts after it is marked down. A
    // service for transparent caches never counts if its traffic is simply routed without them (`hasBypass`).
    if (!(isUp || isCutOff) || last === undefined || service.policy.hasBypass) continue;
    const checkState = view.stateOf(entry);
    const server = service.realServers.get(serverKey);
    if (checkState === undefined || server?.check === undefined) continue;
    serving++;
    if (isUnresponsive(server.check, checkState)) hosts.push(server.key.rip);
  }
  const { namespace = '', name } = service.owner;
  return { tenant: namespace, owner: objectKey({ namespace, name }), serving, failing: hosts.length, hosts };
}
