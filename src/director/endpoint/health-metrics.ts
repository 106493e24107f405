import { healthCheckTypes, type ObjectRef } from '#api';
import { objectKey } from '#base';
import { latencyBucketsMs, type ProbeTotals } from '#health';
import { failureReasons, voidReasons } from '#health/pure';
import {
  histogramSeries,
  withLabels,
  labels,
  type LabelText,
  type Metrics,
  type Series,
  type healthMetrics,
  type RealServerLabel,
  type ServiceLabel,
} from '#metrics';
import { formatEntry, type ServerHealth, type ServiceHealth } from '#plan';
import type { HealthStats } from '../health/director-health.ts';
import { TransitionCounter } from '../health/transition-counter.ts';

/** Types of health checks that send probes. */
const probedChecks = healthCheckTypes.filter((type) => type !== 'none');

type HealthMetrics = Metrics<typeof healthMetrics>;

/**
 * Connects each health metric to its source: the prober, or the last evaluation of the real servers. Counters persist
 * until the director exits, even for checks that were removed.
 * @param read returns undefined if this node is not a director
 */
export function provideHealthMetrics(metrics: HealthMetrics, read: () => HealthStats | undefined): void {
  let stats: HealthStats | undefined;
  metrics.beforeScrape(() => {
    stats = read();
  });
  provideProbes(metrics, () => stats);
  provideProber(metrics, () => stats);
  provideServices(metrics, () => stats);
  provideServers(metrics, () => stats);
}

const noTransitions = new TransitionCounter().counts;

type ReadStats = () => HealthStats | undefined;

function provideProbes(metrics: HealthMetrics, readStats: ReadStats): void {
  const totals = (): readonly ProbeTotals[] => readStats()?.totals ?? [];
  metrics.provide('lvs_director_probes_total', () => countProbes(totals()));
  metrics.provide('lvs_director_probe_failures_total', () =>
    countReasons(Object.keys(failureReasons), totals()),
  );
  metrics.provide('lvs_director_probes_void_total', () => countReasons(Object.keys(voidReasons), totals()));
  metrics.provideSeries('lvs_director_probe_duration_seconds', () => latencies(totals()));
  metrics.provide('lvs_director_health_transitions_total', function* () {
    const { up, down } = readStats()?.transitions ?? noTransitions;
    for (const [reason, count] of Object.entries(up)) yield [{ state: 'up', reason }, count];
    for (const [reason, count] of Object.entries(down)) yield [{ state: 'down', reason }, count];
  });
}

/**
 * Counts probes by check type and outcome. A probe is `void` if it says nothing about its server, because it failed for
 * a cause on this host.
 */
function* countProbes(totals: readonly ProbeTotals[]) {
  for (const check of probedChecks) {
    const counts = { passed: 0, failed: 0, void: 0 };
    const outcomes = totals.find(({ type }) => type === check)?.outcomes ?? {};
    for (const [outcome, count] of Object.entries(outcomes))
      counts[outcome === 'passed' ? 'passed' : outcome in voidReasons ? 'void' : 'failed'] += count;
    for (const [outcome, count] of Object.entries(counts)) yield [{ check, outcome }, count] as const;
  }
}

function* countReasons(reasons: readonly string[], totals: readonly ProbeTotals[]) {
  for (const reason of reasons)
    yield [{ reason }, totals.reduce((sum, { outcomes }) => sum + (outcomes[reason] ?? 0), 0)] as const;
}

function* latencies(totals: readonly ProbeTotals[]): Series<'check'> {
  for (const { type, latency, latencySumMs } of totals) {
    const counts = latencyBucketsMs.map((bound, index) => [bound / 1000, latency[index] ?? 0] as const);
    yield* histogramSeries({ check: type }, counts, latencySumMs / 1000);
  }
}

function provideProber(metrics: HealthMetrics, readStats: ReadStats): void {
  const prober = () => readStats()?.prober;
  const seconds = (ms: number | undefined) => (ms === undefined ? undefined : ms / 1000);
  metrics.provideValue('lvs_director_prober_probes', () => prober()?.probes);
  metrics.provideValue('lvs_director_prober_overdue_probes', () => prober()?.overdue);
  metrics.provideValue('lvs_director_prober_oldest_probe_age_seconds', () => seconds(prober()?.oldestAgeMs));
  metrics.provideValue('lvs_director_prober_restarts_total', () => prober()?.restarts ?? 0);
  metrics.provideValue('lvs_director_prober_missed_probes_total', () => prober()?.delays.missed ?? 0);
  metrics.provideValue(
    'lvs_director_prober_delay_seconds_total',
    () => seconds(prober()?.delays.delayMs) ?? 0,
  );
  metrics.provideValue(
    'lvs_director_prober_stalled_seconds_total',
    () => seconds(prober()?.delays.blockedMs) ?? 0,
  );
}

/**
 * The values of the label `state`. `new`: no probe has decided yet. `flapping`: passes, but is kept out after repeated
 * failures. `held`: fails, but is kept up, as while this director is isolated. `standby`: is expected to fail, like a
 * database replica.
 */
const states = ['up', 'down', 'new', 'flapping', 'held', 'standby'] as const;
type ServerState = (typeof states)[number];

/**
 * Provides the metrics of each IPVS service. `declared` is the service as the objects describe it, before health checks.
 */
function provideServices(metrics: HealthMetrics, readStats: ReadStats): void {
  const flagSeries = function* (value: (health: ServiceHealth) => boolean): Series<ServiceLabel> {
    for (const [key, health] of readStats()?.memory.services ?? [])
      yield [serviceLabels(health.declared.owner, key), value(health) ? 1 : 0];
  };
  metrics.provideSeries('lvs_director_virtual_service_quorum_lost', () =>
    flagSeries(({ counts, isQuorumMet }) => counts.total > 0 && !isQuorumMet),
  );
  metrics.provideSeries('lvs_director_virtual_service_sorry_serving', () =>
    flagSeries(({ isSorryServing }) => isSorryServing),
  );
  metrics.provideSeries('lvs_director_virtual_service_health_ignored', () =>
    flagSeries(({ isPanicking }) => isPanicking),
  );
  metrics.provideSeries('lvs_director_virtual_service_checked_real_servers', function* () {
    for (const [key, health] of readStats()?.memory.services ?? []) {
      const text = serviceLabels(health.declared.owner, key);
      const counts = countStates(health);
      const hasStandbys = health.declared.policy.expectedUp !== undefined;
      for (const state of states)
        if (hasStandbys || state !== 'standby') yield [withLabels(text, { state }), counts[state]];
    }
  });
}

/** Counts checked real servers by state. Servers with weight 0, such as draining ones, may be down and are skipped. */
function countStates({ declared, servers, standbys }: ServiceHealth): Readonly<Record<ServerState, number>> {
  const counts = { up: 0, down: 0, new: 0, flapping: 0, held: 0, standby: 0 };
  for (const [key, server] of declared.realServers) {
    const health = servers.get(key);
    if (health?.checkState === undefined || server.isSorry || server.config.weight === 0) continue;
    counts[standbys.has(key) ? 'standby' : stateOf(health, health.checkState)]++;
  }
  return counts;
}

function stateOf(
  { isUp, heldUntilMs }: ServerHealth,
  checkState: NonNullable<ServerHealth['checkState']>,
): ServerState {
  if (heldUntilMs !== undefined) return 'flapping';
  if (isUp) return checkState.isUp ? 'up' : 'held';
  return checkState.isProven ? 'down' : 'new';
}

interface LabelledServer {
  /** Builds the labels lazily, because some metrics, such as the expiry of a certificate, skip most servers. */
  readonly buildLabels: () => LabelText<RealServerLabel>;
  readonly entry: string;
  readonly health: ServerHealth;
}

function* listServers(stats: HealthStats | undefined): Generator<LabelledServer> {
  for (const [key, { declared, servers }] of stats?.memory.services ?? []) {
    const serviceLabelText = serviceLabels(declared.owner, key);
    for (const [serverKey, { check }] of declared.realServers) {
      const health = servers.get(serverKey);
      if (check === undefined || health === undefined) continue;
      const buildLabels = () => withLabels(serviceLabelText, { real_server: serverKey });
      yield { buildLabels, entry: formatEntry(key, serverKey), health };
    }
  }
}

function provideServers(metrics: HealthMetrics, readStats: ReadStats): void {
  metrics.provideSeries('lvs_director_real_server_up', function* () {
    for (const { buildLabels, health } of listServers(readStats()))
      yield [buildLabels(), health.isUp ? 1 : 0];
  });
  metrics.provideSeries('lvs_director_real_server_refusing', function* () {
    for (const [key, { owner, realServers }] of readStats()?.refusing ?? [])
      for (const [name, { refusal }] of realServers)
        if (refusal !== undefined) yield [withLabels(serviceLabels(owner, key), { real_server: name }), 1];
  });
  metrics.provideSeries('lvs_director_real_server_probe_age_seconds', function* () {
    const stats = readStats();
    for (const { buildLabels, entry } of listServers(stats)) {
      const record = stats?.recordOf(entry);
      if (record !== undefined) yield [buildLabels(), Math.round(record.ageMs) / 1000];
    }
  });
  metrics.provideSeries('lvs_director_real_server_certificate_expiry_timestamp_seconds', function* () {
    const stats = readStats();
    for (const { buildLabels, entry } of listServers(stats)) {
      const endsMs = stats?.recordOf(entry)?.certificateEndsMs;
      if (endsMs !== undefined) yield [buildLabels(), Math.round(endsMs / 1000)];
    }
  });
}

/**
 * Returns the metric labels of one IPVS service.
 * @param owner the VirtualService that owns it
 * @param name its key, as formatted by `formatVirtualServiceKey`
 */
export function serviceLabels(owner: ObjectRef, name: string): LabelText<ServiceLabel> {
  return labels({
    virtual_service: objectKey({ namespace: owner.namespace ?? 'default', name: owner.name }),
    service: name,
  });
}
