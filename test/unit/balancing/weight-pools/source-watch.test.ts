import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { WeightPool } from '#weight-pools';
import { virtualService } from '../plan/world.ts';

interface Sources {
  readonly type?: string;
  readonly servers?: readonly string[];
  /** Whether a server has a new sample in this second. */
  readonly reports?: (name: string, second: number) => boolean;
  readonly windowMs?: number;
  readonly perSecond?: number;
  readonly open?: number;
  readonly disturb?: (pool: WeightPool, second: number) => void;
}

const regularly = (_name: string, second: number): boolean => second % 15 === 0;

/** Returns each change of the warning in ten minutes. */
function warningsOf(sources: Sources): string {
  const { type = 'CapacityEstimate', servers = ['a', 'b', 'c'], reports = regularly } = sources;
  const { windowMs = 15_000, perSecond = 20, open = 1, disturb } = sources;
  const pool = new WeightPool('default/web', virtualService('web', { weightPolicy: { type } }).spec, 0);
  const common = {
    configuredWeight: 100,
    startWeight: 100,
    isServing: true,
    isInSlice: true,
    isHostNetwork: false,
  };
  const unknown = { resources: undefined, storedWeight: undefined };
  pool.setServers(
    'default/web',
    servers.map((name) => ({ address: name, name, podName: name, ...common, ...unknown })),
  );
  const warnings = ['none'];
  for (let second = 1; second <= 600; second++) {
    const atMs = second * 1000;
    const counts = { director: 'n1', atMs, totalConnections: second * perSecond, activeConnections: open };
    pool.observeConnections(servers.map((realServer) => ({ realServer, ...counts })));
    for (const realServer of servers.filter((name) => reports(name, second)))
      pool.observeMetrics([{ realServer, timestampMs: atMs - 10_000, windowMs, cpuCores: perSecond / 40 }]);
    disturb?.(pool, second);
    pool.tick(atMs);
    const warning = pool.fault === undefined ? 'none' : `${pool.fault.reason}: ${pool.fault.message}`;
    if (warning !== warnings.at(-1)) warnings.push(warning);
  }
  return warnings.slice(1).join('\n');
}

function outage(from: number, to: number): Sources {
  const isDown = (second: number): boolean => from <= second && second < to;
  return {
    reports: (name, second) => !isDown(second) && regularly(name, second),
    disturb: (pool, second) => isDown(second) && pool.observeMetricsFailure('it is forbidden'),
  };
}

describe('sources of load give no warning', () => {
  for (const [name, sources] of Object.entries<Sources>({
    'while they work': {},
    'without clients': { perSecond: 0, open: 0 },
    'without servers': { ...outage(0, 600), servers: [] },
    'with one sample a minute': { reports: (_name, second) => second % 60 === 0 },
    'with windows of five minutes': { windowMs: 300_000 },
    'if the first samples take two minutes': {
      reports: (one, second) => second > 120 && regularly(one, second),
    },
    'during a restart': outage(200, 240),
    'for metrics that the policy does not need': { type: 'InFlight', reports: () => false },
  }))
    it(name, () => assert.equal(warningsOf(sources), ''));
});

describe('sources of load give one warning', () => {
  const rows: readonly (readonly [string, Sources, RegExp])[] = [
    ['until a failure ends', outage(0, 400), /^FewFreshMetrics: .*it is forbidden\. Check .*\nnone$/],
    ['if they are silent', { reports: () => false }, /^FewFreshMetrics: .* of a,b,c\. Check .*$/],
    [
      'if one server is left out',
      { reports: (name, second) => name !== 'b' && regularly(name, second) },
      /^StaleMetrics: .* of b\. Check .*$/,
    ],
    ['if samples are invalid', { windowMs: 1000 }, /^FewFreshMetrics: .*its window is not between.*$/],
    [
      'if one of the directors is unreachable',
      { disturb: (pool) => pool.setCountersFailure('Reach n2.') },
      /^NoConnectionReadings: .*Reach n2\.$/,
    ],
    ['for long connections without a check', { perSecond: 0, open: 50 }, /^NoResponseTimes: .*$/],
    ['for CPULimit without limits', { type: 'CPULimit' }, /^NoCPULimit: .*$/],
    ['for LVSDynamicFeedback without limits', { type: 'LVSDynamicFeedback' }, /^NoCPULimit: .*$/],
  ];
  for (const [name, sources, expected] of rows) it(name, () => assert.match(warningsOf(sources), expected));
});
