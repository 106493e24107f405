import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { VirtualServiceSpec } from '#api';
import { wrapText } from '../../../src/cli/fold-text.ts';
import { formatWeightsExplanation } from '../../../src/cli/format/format-weights.ts';
import { explainPool } from '../../../src/balancing/weight-pools/weight-explanation.ts';
import { WeightPool, type PoolServer } from '../../../src/balancing/weight-pools/weight-pool.ts';

const servers: readonly PoolServer[] = [1, 2, 3].map((number) => ({
  address: `2001:db8:1234:5678:9abc:def0:1234:${number}`,
  name: `uid-${number}`,
  podName: `a-deployment-with-a-rather-long-name-7d4b9c6f5-${number}xk2p`,
  resources: { cpuLimit: 1, cpuRequest: undefined, memoryLimit: undefined },
  isServing: number !== 3,
  configuredWeight: 100,
  startWeight: 100,
  storedWeight: 100,
  isInSlice: true,
  isHostNetwork: false,
}));

/** A pool that has run for half a minute, with metrics of half a core. */
function poolOf(weightPolicy: object, scheduler = 'wlc'): WeightPool {
  const pool = new WeightPool('shop/web', { scheduler, weightPolicy } as unknown as VirtualServiceSpec, 0);
  pool.setServers('shop/web', servers);
  for (let second = 0; second <= 30; second++) {
    pool.observeConnections(
      [1, 2].map((number) => ({
        realServer: `uid-${number}`,
        director: 'n1',
        virtualService: 'shop/web',
        atMs: second * 1000,
        totalConnections: second * 10 * number,
        // The first one does half as much with the same CPU, and its answers confirm that.
        activeConnections: second % 2 === 0 ? 0 : 4,
      })),
    );
    pool.observeMetrics(
      second % 15 === 0 && second > 0
        ? [1, 2].map((number) => ({
            realServer: `uid-${number}`,
            timestampMs: (second - 2) * 1000,
            windowMs: 10_000,
            cpuCores: 0.5,
          }))
        : [],
    );
    pool.tick(second * 1000);
  }
  return pool;
}

function explained(weightPolicy: object, scheduler?: string): string {
  const directors = [
    { name: 'n1', failure: undefined },
    { name: 'n2', failure: 'director n2 did not respond within 3 s' },
  ];
  return formatWeightsExplanation(explainPool(poolOf(weightPolicy, scheduler), directors));
}

describe('an explanation for people', () => {
  const policies: Readonly<Record<string, object>> = {
    CapacityEstimate: { type: 'CapacityEstimate' },
    InFlight: { type: 'InFlight', base: 'Policy' },
    LVSDynamicFeedback: { type: 'LVSDynamicFeedback' },
  };
  for (const [name, policy] of Object.entries(policies))
    it(`of ${name} fits into a hundred columns, with long names too`, () => {
      for (const line of explained(policy).split('\n')) assert.ok(line.length <= 100, line);
    });

  it('of CapacityEstimate has the metrics and what follows from them', () => {
    const text = explained(policies['CapacityEstimate'] ?? {});
    assert.match(text, /^ {2}connections +from n1; n2 fails: director n2 did not respond/m);
    assert.match(text, /^ {2}metric window +10 {2}seconds/m);
    assert.match(text, /^ {2}utilisation +0\.5 {2}used share of its CPU/m);
    assert.match(text, /^ {2}estimate +0\.[78]\d* {2}/m);
    assert.match(
      text,
      /=> configured 100, advised \d+, effective \d+: computed from completed connections per CPU/,
    );
  });

  it('of InFlight asks for no metrics, and has the factor of base Policy', () => {
    const text = explained(policies['InFlight'] ?? {}, 'wrr');
    assert.match(text, /weightPolicy InFlight \(base Policy, 10 to 400 %\), scheduler wrr/);
    assert.match(text, /^ {2}metrics +not used by this policy$/m);
    assert.doesNotMatch(text, /metric age|utilisation|estimate/);
    assert.match(text, /=> configured 100, advised \d+0, effective \d+: computed from open connections/);
  });

  it('of LVSDynamicFeedback has each input, the aggregate and the move', () => {
    const text = explained(policies['LVSDynamicFeedback'] ?? {});
    assert.match(text, /^ {2}CPU +0\.5 {2}input, with share 0\.4$/m);
    assert.match(text, /^ {2}new connections +[\d.]+ {2}input, with share 0\.1$/m);
    assert.match(text, /^ {2}aggregate load +[\d.]+ {2}/m);
    assert.match(text, /^ {2}change +[\d.]+ {2}change in the last period/m);
    assert.doesNotMatch(text, /backoff|residence/);
  });

  it('of who drains says that it is left alone', () => {
    const text = explained(policies['CapacityEstimate'] ?? {}).split('1234:3, pod')[1] ?? '';
    assert.match(
      text,
      /=> configured 100, advised 100, effective 0: not computed: it takes no new connections/,
    );
  });
});

describe('folding', () => {
  it('breaks between words, indents, and leaves long words whole', () => {
    assert.equal(wrapText('one two three', '> ', 9), '> one two\n  three');
    assert.equal(wrapText('a-very-long-word x', '', 5), 'a-very-long-word\nx');
  });
});
