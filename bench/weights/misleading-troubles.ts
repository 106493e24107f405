import { usualMetrics, type PoolEvent, type PoolServer } from './scenario.ts';
import {
  alike,
  browsers,
  noChecks,
  on,
  sized,
  tcpChecks,
  untilMeasured,
  type Trouble,
} from './trouble-parts.ts';

/** As Apache and Node.js keep them by default. */
const briefly = { requests: 5, pauseSeconds: 0.5, idleSeconds: 5 };
const mixed = [1, 1, 2, 2, 4, 4];
const fifthShown = [on(2, 'Hide', 0.2)];

function oneThread(limits: readonly number[]): PoolServer[] {
  return limits.map((cores) => ({ cores, speed: 1, threads: 1 }));
}

/** Each new pod is ready 20 s before an old one leaves. */
function rollout(count: number, everySeconds: number, next: Partial<PoolServer> = {}): PoolServer[] {
  return [
    ...alike(count).map((one, at) => ({ ...one, leavesAt: 130 + everySeconds * at })),
    ...alike(count, next).map((one, at) => ({ ...one, joinsAt: 110 + everySeconds * at })),
  ];
}

function failing(...servers: number[]): PoolEvent[] {
  return servers.map((server) => on(server, 'Fail', 0, { from: 100, to: Infinity }));
}

/** Situations in which limits, metrics or the times of connections say something wrong about much of a pool. */
export const misleadingTroubles: readonly Trouble[] = [
  { name: 'half of the pods fail fast', scenario: { pool: alike(6), load: 0.6, events: failing(0, 1, 2) } },
  { name: 'one of two pods fails fast', scenario: { pool: alike(2), load: 0.6, events: failing(0) } },
  {
    name: 'connections kept open, and a pod that fails fast',
    scenario: { pool: alike(8), load: 0.5, keepAlive: browsers, events: failing(3) },
  },
  {
    name: 'a rollout of a version that fails fast',
    scenario: { pool: [...alike(4), ...alike(4, { joinsAt: 100 })], load: 0.4, events: failing(4, 5, 6, 7) },
  },
  {
    name: 'a pod that fails every second request',
    scenario: { pool: alike(6), load: 0.7, events: [on(3, 'Fail', 0.5, { from: 100, to: Infinity })] },
  },
  {
    name: 'a rollout of a version that is eight times faster',
    scenario: { pool: rollout(4, 60, { speed: 8 }), load: 0.5, requestSeconds: 0.2 },
  },
  {
    name: 'new pods after an overload',
    scenario: {
      pool: [...alike(4), ...alike(4, { joinsAt: 200 })],
      load: 1.1,
      quiet: [{ from: 200, to: 900, factor: 0.55 }],
    },
  },
  {
    name: 'one thread, and one limit of 16 cores',
    scenario: { pool: oneThread([1, 1, 1, 16]), load: 0.6, warmUpSeconds: untilMeasured },
  },
  {
    name: 'one thread, and a rollout with larger limits',
    scenario: { pool: rollout(6, 60, { cores: 4, threads: 1 }), load: 0.6 },
  },
  {
    name: 'connections kept open for 5 s, and one thread',
    scenario: { pool: oneThread(mixed), load: 0.6, warmUpSeconds: untilMeasured, keepAlive: briefly },
  },
  {
    name: 'connections kept open, one thread, and no health check',
    ...noChecks,
    scenario: { pool: oneThread(mixed), load: 0.5, keepAlive: browsers },
  },
  {
    name: 'large servers with slow cores',
    scenario: { pool: [...alike(3), ...alike(3, { cores: 4, speed: 0.5 })], load: 0.75 },
  },
  {
    name: 'the only large server is far away',
    scenario: { pool: [...alike(3), ...alike(1, { cores: 4, waitSeconds: 0.08 })], load: 0.8 },
  },
  {
    name: 'connections kept open for 5 s, and a server that reports a fifth of its load',
    knowledge: 'Nothing',
    scenario: { pool: alike(8), load: 0.7, keepAlive: briefly, events: fifthShown },
  },
  {
    name: 'connections kept open, a fifth of the load reported, and no health check',
    knowledge: 'Nothing',
    ...noChecks,
    scenario: { pool: alike(8), load: 0.6, keepAlive: browsers, events: fifthShown },
  },
  {
    name: 'connections kept open, a fifth of the load reported, and TCP checks',
    knowledge: 'Nothing',
    ...tcpChecks,
    scenario: { pool: alike(8), load: 0.6, keepAlive: browsers, events: fifthShown },
  },
  {
    name: 'connections kept open, and metrics that count the CPU twice',
    scenario: {
      pool: alike(6),
      load: 0.7,
      keepAlive: browsers,
      events: [0, 1, 2].map((server) => on(server, 'Hide', 2)),
    },
  },
  {
    name: 'one of two metrics counts the CPU twice',
    scenario: { pool: alike(2), load: 0.75, events: [on(0, 'Hide', 2)] },
  },
  {
    name: 'metrics that are wrong by a third, by chance',
    scenario: { pool: alike(8), load: 0.8, metrics: { ...usualMetrics, noise: 0.3 } },
  },
  { name: 'a nearly full pool', scenario: { pool: alike(8), load: 0.93 } },
  {
    name: 'waves of 20 s that nearly fill the pool',
    scenario: {
      pool: sized(...mixed),
      load: 0.9,
      quiet: Array.from({ length: 22 }, (_, at) => ({ from: 40 * at, to: 40 * at + 20, factor: 0.1 })),
    },
  },
];
