import { formatObjectRef, type ObjectRef } from '#api';
import { isLvsError, LvsError, unreachable, type Logger } from '#base';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  serviceFlags,
  type IpvsOperation,
  type OperationOutcome,
} from '#ipvs';
import type { PacketRules, SysctlProfile, VipBinding } from '#host-network';
import type { Change, DesiredState } from '#plan';
import type { HostState } from './host-state.ts';
import { findChangesAwaitingRanges } from './restricted-servers.ts';
import type { RetryGate } from './retry-gate.ts';

/** Everything that a change can do to the host. Each method throws or returns an LvsError. */
export interface HostWriter {
  /** Returns one outcome per value, in the order of the profile. */
  writeSysctls(profile: SysctlProfile): readonly OperationOutcome[];
  applyPacketRules(rules: PacketRules): Promise<void>;
  /** Returns one outcome per binding. */
  bindVips(bindings: readonly VipBinding[]): readonly OperationOutcome[];
  releaseVips(bindings: readonly VipBinding[]): readonly OperationOutcome[];
  applyOperations(operations: readonly IpvsOperation[]): Promise<readonly OperationOutcome[]>;
}

export interface ChangeFailure {
  readonly change: Change;
  readonly error: LvsError;
  /**
   * Identifies the kernel entry. `RetryGate`, which delays the retries of failed changes, counts failures by this key.
   */
  readonly key: string;
  /** The object that requires the change, if any. */
  readonly owner: ObjectRef | undefined;
  /** True for the first failure of this change since it last succeeded. */
  readonly isNew: boolean;
}

export interface ApplyOptions {
  readonly host: HostWriter;
  readonly gate: RetryGate;
  /** The current time on the retry gate's clock. */
  readonly nowMs: number;
  /** The states that the changes were computed from. */
  readonly desired: Pick<DesiredState, 'services'>;
  readonly observed: Pick<HostState, 'table' | 'packetRules'>;
}

export interface ApplyResult {
  readonly applied: readonly Change[];
  readonly failures: readonly ChangeFailure[];
  /** The number of changes that are waiting for a retry. */
  readonly waiting: number;
}

/**
 * Applies changes in order, and batches consecutive changes of one type.
 *
 * A failed change never blocks other services. Within its own service, it has two effects. While the creation of a
 * service fails, nothing else in it is changed. While a new real server, a higher weight or an edit of the service
 * fails or awaits a retry, no old real server is removed, so that the old ones keep serving. A real server that its
 * object drains is removed regardless.
 *
 * A service with source ranges gets its first real servers only after its iptables rules have been written.
 */
export async function applyChanges(changes: readonly Change[], options: ApplyOptions): Promise<ApplyResult> {
  const { host, gate, nowMs, desired, observed } = options;
  const applied: Change[] = [];
  const failures: ChangeFailure[] = [];
  const recordOutcome = (change: Change, outcome: OperationOutcome): void => {
    if (outcome === 'done') {
      if (!gate.isEmpty) gate.recordSuccess(formatChangeKey(change));
      applied.push(change);
    } else {
      const key = formatChangeKey(change);
      const isNew = gate.recordFailure(key, describeRequest(change), nowMs);
      failures.push({
        change,
        error: outcome,
        key,
        owner: change.type === 'ipvs' ? change.owner : undefined,
        isNew,
      });
    }
  };
  /** The services with a change that failed or awaits a retry. */
  const blockedServices = new Set<string>();
  // The changes that give a service with source ranges its first servers. They must wait for the iptables rules.
  const restrictedChanges = findChangesAwaitingRanges(changes, observed);
  const dueChanges = selectDue(
    moveAfterPacketRules(changes, restrictedChanges),
    gate,
    nowMs,
    blockedServices,
  );
  let hasWrittenRules = !changes.some(({ type }) => type === 'setPacketRules');
  // A change with `awaitsRules` needs the new iptables rules, because clients would fail without them.
  const isReady = (change: Change): boolean =>
    restrictedChanges.has(change) || 'awaitsRules' in change
      ? hasWrittenRules
      : !removesCapacity(change) ||
        !blockedServices.has(serviceKeyOf(change)) ||
        isDrainedByObject(change, desired);
  let waiting = changes.length - dueChanges.length;
  for (const run of groupRuns(dueChanges)) {
    const ready = run.filter(isReady);
    waiting += run.length - ready.length;
    for (const change of run)
      if (!removesCapacity(change) && !isReady(change)) blockedServices.add(serviceKeyOf(change));
    const outcomes = await applyRun(ready, host);
    ready.forEach((change, index) => {
      const outcome = outcomes[index];
      if (outcome === undefined) return;
      recordOutcome(change, outcome);
      if (change.type === 'setPacketRules') hasWrittenRules = outcome === 'done';
      if (change.type === 'ipvs' && outcome !== 'done') blockedServices.add(serviceKeyOf(change));
    });
  }
  return {
    applied,
    failures: [...failures, ...listRestrictedFailures(restrictedChanges, failures)],
    waiting,
  };
}

/**
 * If the iptables rules could not be written, the services with source ranges get no servers. This returns a failure
 * for each of them, so that the status names the service.
 */
function listRestrictedFailures(
  restrictedChanges: ReadonlySet<Change>,
  failures: readonly ChangeFailure[],
): ChangeFailure[] {
  const code = failures.find(({ change }) => change.type === 'setPacketRules')?.error.code;
  if (code === undefined) return [];
  // The original message is not passed on, because it may quote a rule of another tenant.
  const error = new LvsError(
    code,
    'Its servers get no clients until the director can write the iptables rules for its source ranges.',
  );
  return [...Map.groupBy(restrictedChanges, serviceKeyOf).values()].flatMap(([change]) =>
    change?.type === 'ipvs'
      ? { change, error, key: formatChangeKey(change), owner: change.owner, isNew: false }
      : [],
  );
}

/** Logs each failure when it happens for the first time. */
export function logFailures(failures: readonly ChangeFailure[], logger: Logger): void {
  for (const { change, error, owner, isNew } of failures) {
    if (!isNew) continue;
    logger.warn('the kernel refused a change', {
      change: formatChangeKey(change),
      ...(owner === undefined ? {} : { object: formatObjectRef(owner) }),
      error,
    });
  }
}

export function countByKind(changes: readonly Change[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const change of changes) {
    const kind = change.type === 'ipvs' ? change.operation.type : change.type;
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  return counts;
}

/** Counts the applied changes by reason, for the log. */
export function countByReason(result: ApplyResult): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const change of result.applied) {
    const name = change.type === 'ipvs' ? change.reason : change.type;
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}

function moveAfterPacketRules(changes: readonly Change[], moved: ReadonlySet<Change>): readonly Change[] {
  if (moved.size === 0) return changes;
  return changes
    .filter((change) => !moved.has(change))
    .flatMap((change) => (change.type === 'setPacketRules' ? [change, ...moved] : change));
}

/**
 * Leaves out the changes that await a retry, and adds their services to `blockedServices`. While the creation of a
 * service waits, its other changes are left out too.
 */
function selectDue(
  changes: readonly Change[],
  gate: RetryGate,
  nowMs: number,
  blockedServices: Set<string>,
): readonly Change[] {
  if (gate.isEmpty) return changes;
  const missingServices = new Set<string>();
  const isDue = (change: Change): boolean =>
    gate.isOpen(formatChangeKey(change), () => describeRequest(change), nowMs);
  return changes.filter((change) => {
    if (change.type === 'ipvs') {
      const service = formatVirtualServiceKey(change.operation.service);
      if (missingServices.has(service)) return false;
      if (isDue(change)) return true;
      if (change.operation.type === 'addVirtualService') missingServices.add(service);
      if (!removesCapacity(change)) blockedServices.add(service);
      return false;
    }
    return isDue(change);
  });
}

async function applyRun(run: readonly Change[], host: HostWriter): Promise<readonly OperationOutcome[]> {
  const [first] = run;
  if (first === undefined) return [];
  switch (first.type) {
    case 'setSysctl':
      return host.writeSysctls(
        new Map(run.flatMap((change) => (change.type === 'setSysctl' ? [[change.path, change.value]] : []))),
      );
    case 'setPacketRules':
      return Promise.all(
        run.map((change) =>
          outcomeOf(() => change.type === 'setPacketRules' && host.applyPacketRules(change.rules)),
        ),
      );
    case 'bindVip':
      return host.bindVips(run.flatMap((change) => (change.type === 'bindVip' ? [change.binding] : [])));
    case 'releaseVip':
      return host.releaseVips(
        run.flatMap((change) => (change.type === 'releaseVip' ? [change.binding] : [])),
      );
    case 'ipvs':
      return host.applyOperations(
        run.flatMap((change) => (change.type === 'ipvs' ? [change.operation] : [])),
      );
    default:
      return unreachable(first);
  }
}

/**
 * Splits the changes into runs of one type and keeps their order. A change that removes capacity from a service
 * starts a new run, because it depends on the results of those before it.
 */
function groupRuns(changes: readonly Change[]): Change[][] {
  const runs: Change[][] = [];
  let last: Change | undefined;
  for (const change of changes) {
    const run = runs.at(-1);
    const isSameKind = last?.type === change.type && removesCapacity(last) === removesCapacity(change);
    if (run !== undefined && isSameKind) run.push(change);
    else runs.push([change]);
    last = change;
  }
  return runs;
}

/**
 * Whether a change removes capacity from a service: it deletes or quiesces a real server, or clears the scheduler's
 * fallback flag, which redirects the clients of a quiesced server.
 */
function removesCapacity(change: Change): boolean {
  if (change.type !== 'ipvs') return false;
  const { operation, reason } = change;
  switch (operation.type) {
    case 'deleteVirtualService':
    case 'deleteRealServer':
      return true;
    case 'editRealServer':
      return operation.config.weight === 0;
    case 'editVirtualService':
      return reason === 'FallbackWhileQuiesced' && (operation.config.flags & serviceFlags.SCHED1) === 0;
    case 'addVirtualService':
    case 'addRealServer':
      return false;
  }
}

/** Whether an object explicitly drains the real server, as opposed to no object listing it any more. */
function isDrainedByObject(change: Change, desired: Pick<DesiredState, 'services'>): boolean {
  if (change.type !== 'ipvs' || !('realServer' in change.operation)) return false;
  const realServer = formatRealServerKey(change.operation.realServer);
  return desired.services.get(serviceKeyOf(change))?.realServers.has(realServer) ?? false;
}

function serviceKeyOf(change: Change): string {
  return change.type === 'ipvs' ? formatVirtualServiceKey(change.operation.service) : '';
}

async function outcomeOf(action: () => unknown): Promise<OperationOutcome> {
  try {
    await action();
    return 'done';
  } catch (error) {
    if (isLvsError(error)) return error;
    throw error;
  }
}

/** Names the entry of the host that a change is about. Failures and retries are counted by it. */
export function formatChangeKey(change: Change): string {
  switch (change.type) {
    case 'setSysctl':
      return `sysctl ${change.path}`;
    case 'setPacketRules':
      return 'iptables rules';
    case 'bindVip':
    case 'releaseVip':
      return `VIP ${change.binding.vip} on ${change.binding.device}`;
    case 'ipvs': {
      const service = formatVirtualServiceKey(change.operation.service);
      return 'realServer' in change.operation
        ? `${service} > ${formatRealServerKey(change.operation.realServer)}`
        : service;
    }
  }
}

/** Describes what a change requests. Two changes to one entry with the same description are the same request. */
function describeRequest(change: Change): string {
  switch (change.type) {
    case 'setSysctl':
      return change.value;
    case 'setPacketRules':
      return JSON.stringify(change.rules);
    case 'bindVip':
    case 'releaseVip':
      return change.type;
    case 'ipvs':
      return JSON.stringify(change.operation);
  }
}
