import { drainsAddress, formatObjectRef, type RealServerSpec } from '#api';
import { formatTime } from '#base';
import type { ProbeRecord } from '#health';
import type { ObservedRealServer, TrafficStats } from '#ipvs';
import type { RealServerOverview, ServerHealthOverview, Traffic } from '#overview';
import {
  formatEntry,
  type DesiredRealServer,
  type DrainRecord,
  type ServerHealth,
  type ServiceHealth,
} from '#plan';
import { isServerFull } from '../evidence/full-servers.ts';
import { refusalCause } from '../health/transitions.ts';
import type { FailingStatus } from '../status/director-status.ts';
import type { ServerFault } from '../evidence/evidence.ts';
import type { ReconcileResult } from '../status/status-parts.ts';
import { explainDrain, explainFailure } from './describe-status.ts';

type Explanation = Pick<RealServerOverview, 'state' | 'reason' | 'message' | 'isFailingClients'>;

const fullExplanation: Explanation = {
  state: 'Idle',
  reason: 'Full',
  message: 'its open and closed connections have reached its upperThreshold',
};

/** What is known about the servers of one VirtualService. */
export interface ServerFacts {
  readonly director: string;
  readonly reconcile: Pick<ReconcileResult, 'desired' | 'health' | 'evidence'>;
  readonly nowMs: number;
  /** The servers that are draining, by `formatEntry`, which joins the keys of an IPVS service and its server. */
  readonly drains: ReadonlyMap<string, DrainRecord>;
  /** The servers that the status lists as failing, by `formatEntry`. */
  readonly failing: ReadonlyMap<string, FailingStatus>;
  /** The RealServers that drain some or all of their servers, by `formatObjectRef`. */
  readonly drainingRealServers: ReadonlyMap<string, RealServerSpec>;
  lastProbeOf(entry: string): ProbeRecord | undefined;
  /** Returns why the weight of an IP address follows the load, or undefined if it does not. */
  explainLoad(ip: string): Omit<Explanation, 'state'> | undefined;
}

/** Describes each server that the kernel has in an IPVS service, or that the objects declare for it. */
export function describeServers(
  ipvsService: string,
  observed: ReadonlyMap<string, ObservedRealServer>,
  facts: ServerFacts,
): readonly RealServerOverview[] {
  const { director, reconcile, drains, failing } = facts;
  const declared = reconcile.desired.services.get(ipvsService)?.realServers;
  const service = reconcile.health.memory.services.get(ipvsService);
  const meanWeight = meanWeightOf([...(declared?.values() ?? [])]);
  const faults = reconcile.evidence?.servers.filter((fault) => fault.service === ipvsService) ?? [];
  return [...new Set([...observed.keys(), ...(declared?.keys() ?? [])])].map((address) => {
    const entry = formatEntry(ipvsService, address);
    const [inKernel, desired, drain] = [observed.get(address), declared?.get(address), drains.get(entry)];
    const health = service?.servers.get(address);
    const weight = inKernel?.config.weight;
    const failure = failing.get(entry);
    return {
      address,
      ipvsService,
      director,
      object: desired?.owner,
      forwarding: (inKernel ?? desired)?.config.forwarding,
      ...(explainNoClients(address, { weight, desired, drain, failure, service }, facts) ??
        (inKernel && isServerFull(inKernel, reconcile.evidence?.fullServers.includes(entry) === true)
          ? fullExplanation
          : undefined) ??
        explainFault(faults.find((fault) => fault.realServer === address)) ??
        explainWeight({ weight, desired, service, health, failure }, meanWeight, facts)),
      weight,
      configuredWeight: desired?.configuredWeight,
      health: desired?.check && health && describeHealth(entry, health, facts),
      drain: drain && { since: formatTime(drain.sinceMs), deadline: formatTime(drain.deadlineMs) },
      traffic: inKernel && describeTraffic(inKernel.connections, inKernel.stats),
    };
  });
}

/** The mean weight of the servers that get clients. */
function meanWeightOf(servers: readonly DesiredRealServer[]): number {
  const weights = servers.map(({ config }) => config.weight).filter((weight) => weight > 0);
  return weights.reduce((sum, weight) => sum + weight, 0) / weights.length;
}

export function describeTraffic(
  { active, inactive }: { readonly active: number; readonly inactive: number },
  stats: TrafficStats | undefined,
): Traffic {
  return {
    activeConnections: active,
    inactiveConnections: inactive,
    connectionsTotal: stats && Number(stats.connections),
    connectionsPerSecond: stats && Number(stats.connectionsPerSecond),
    bytesInPerSecond: stats && Number(stats.bytesInPerSecond),
    bytesOutPerSecond: stats && Number(stats.bytesOutPerSecond),
  };
}

interface Server {
  readonly weight: number | undefined;
  readonly desired: DesiredRealServer | undefined;
  readonly drain: DrainRecord | undefined;
  readonly failure: FailingStatus | undefined;
  readonly service: ServiceHealth | undefined;
  readonly health: ServerHealth | undefined;
}

/** Explains why a server gets no new connections. @returns undefined if the kernel sends it some */
function explainNoClients(
  address: string,
  server: Omit<Server, 'health'>,
  facts: ServerFacts,
): Explanation | undefined {
  const { weight = 0, desired, drain, failure, service } = server;
  const idle = (reason: string, message: string): Explanation => ({ state: 'Idle', reason, message });
  // An entry with `refuses` is no server: the director itself refuses these clients, as its RealServer asks.
  if (desired?.refuses) return idle('Refusing', 'the director refuses this share of the clients');
  if (weight > 0) return undefined;
  if (failure !== undefined) return explainFailure(failure);
  // `refusal` is set if the server has weight 0 only because it refuses connections.
  if (desired?.refusal !== undefined)
    return { state: 'Failing', reason: 'ConnectionsRefused', message: refusalCause };
  // `standbys` are servers, such as database replicas, that decline clients in their check while `expectedUp` others
  // pass.
  if (service?.standbys.has(address) === true)
    return idle('Standby', 'it declines its check, and the expected number of others are up');
  if (desired?.isSorry === true && service?.isSorryServing !== true && drain === undefined)
    return idle('Standby', 'a sorry server that is not needed');
  // The `intent` of a server is `Serving`, or else the reason why it gets weight 0.
  if (desired?.intent === 'Standby' && desired.config.weight > 0)
    return idle('Standby', 'this director is a server too, and uses others only as the master');
  if (drain !== undefined)
    return desired && desired.intent !== 'Serving'
      ? explainDrained(desired, facts)
      : explainDrain(drain.reason);
  if (desired?.isInMaintenance) return idle('Maintenance', 'the director is in maintenance');
  if (desired === undefined || desired.config.weight > 0)
    return idle('NotProgrammed', 'the kernel differs from the desired state');
  if (service?.servers.get(address)?.checkState?.weight === 0)
    return idle('ScriptWeight', 'the script of its check sets weight 0');
  if (desired.configuredWeight === 0) return idle('ConfiguredZero', 'its configured weight is 0');
  if (service?.startsAtMs !== undefined) return idle('StartDelay', 'the service waits for its start delay');
  if (desired.intent !== 'Serving') return { ...explainDrained(desired, facts), state: 'Idle' };
  return service?.isSorryServing === true
    ? idle('QuorumLost', 'the sorry server gets all clients')
    : idle('NoShare', 'it has no ready endpoint or no share of the weight');
}

/**
 * Explains why a server is drained. If its RealServer is not the cause, the cause lies with its endpoint in the
 * cluster, and only the controller knows the details.
 */
function explainDrained(
  { key, owner, isSorry, drainDeadlineMs }: DesiredRealServer,
  { drainingRealServers }: ServerFacts,
): Explanation {
  const explainWith = (message: string): Explanation => ({ ...explainDrain('Drained'), message });
  const spec = drainingRealServers.get(formatObjectRef(owner));
  if (spec?.state === 'Drained') return explainWith('its RealServer has "state: Drained"');
  if (spec !== undefined && drainsAddress(spec, key.rip))
    return explainWith('"drain server" or drainedAddresses names it');
  if (isSorry) return explainWith('a sorry server that is no longer needed');
  return explainWith(
    drainDeadlineMs === undefined
      ? 'its endpoint is not ready, or its node is drained'
      : 'its pod is terminating',
  );
}

function explainFault(fault: ServerFault | undefined): Explanation | undefined {
  return (
    fault && {
      state: 'Serving',
      isFailingClients: true,
      reason: fault.reason,
      message: 'it gets clients, and does not serve them',
    }
  );
}

/** Names the last step that has changed the weight. ARCHITECTURE.md lists the steps. */
function explainWeight(
  { weight, desired, service, health, failure }: Omit<Server, 'drain'>,
  meanWeight: number,
  facts: ServerFacts,
): Explanation {
  const serving = (reason: string, message?: string): Explanation => ({ state: 'Serving', reason, message });
  if (desired === undefined || desired.config.weight !== weight)
    return serving('NotProgrammed', 'the kernel differs from the desired state');
  if (desired.isSorry) return serving('SorryServer', 'too few other servers are up');
  if (failure !== undefined) return serving('HealthIgnored', 'it fails, but too few servers are up');
  if (desired.lastResort !== undefined)
    return serving('LastResort', 'it is used only while no other is left');
  const { upSinceMs = -Infinity } = health ?? {};
  if (desired.isDamped) return serving('Backlog', 'its weight is lower because connections pile up on it');
  const load = facts.explainLoad(desired.key.rip);
  // The ramp also corrects the weights of healthy servers a little, and those may still be the highest.
  if (desired.isRamping)
    return serving(
      'SlowStart',
      weight < 0.9 * meanWeight
        ? 'its weight is lower while it lacks connections'
        : (load?.message ?? 'its weight follows its connections'),
    );
  // Health records its times on a clock of its own. `clockOffsetMs` is the wall clock minus that clock.
  if (
    upSinceMs + (service?.declared.policy.slowStartMs ?? -Infinity) >
    facts.nowMs - facts.reconcile.health.clockOffsetMs
  )
    return serving('SlowStart', 'its weight is still rising');
  if (health?.checkState?.weight !== undefined)
    return serving('ScriptWeight', 'the script of its check sets the weight');
  if (load !== undefined) return { state: 'Serving', ...load };
  if (desired.config.weight === desired.configuredWeight) return serving('Configured');
  if (desired.hasGroupWeight) return serving('GroupShare', 'its share of the weight of its RealServer');
  // Only a server that is a node has `endpointCount`, which is the number of pods that its weight represents.
  return desired.endpointCount === undefined
    ? serving('Scaled', 'all weights are scaled for the scheduler')
    : serving('NodeSum', 'the sum of the pods on the node');
}

function describeHealth(
  entry: string,
  { isUp, checkState }: ServerHealth,
  facts: ServerFacts,
): ServerHealthOverview {
  const { outcome, ageMs = 0, latencyMs } = facts.lastProbeOf(entry) ?? {};
  return {
    isUp,
    since:
      facts.failing.get(entry)?.since ??
      (checkState && formatTime(checkState.sinceMs + facts.reconcile.health.clockOffsetMs)),
    lastProbe:
      outcome === undefined
        ? undefined
        : {
            at: formatTime(facts.nowMs - ageMs),
            result: outcome === 'passed' ? 'Passed' : outcome,
            durationMs: latencyMs && Math.round(latencyMs * 10) / 10,
          },
  };
}
