import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { probeKey } from '../../../../../src/balancing/health/probe-spec.ts';
import {
  noSharing,
  shareProbes,
  type Check,
} from '../../../../../src/balancing/health/prober/share-probes.ts';
import { firstCheckState, type CheckState } from '../../../../../src/balancing/health/policy/check-state.ts';
import { check, probe, specOf } from '../checks.ts';

const http = specOf({ http: {} });
const nothingKnown = () => undefined;

describe('the identity of a probe', () => {
  it('does not depend on the order in which a manifest has the fields', () => {
    const [one, other] = [
      { path: '/x', method: 'HEAD' },
      { method: 'HEAD', path: '/x' },
    ].map((written) => probeKey(probe('192.0.2.1', specOf({ http: written }))));
    assert.equal(one, other);
  });

  it('is different for whatever changes what the probe does', () => {
    const base = probe('192.0.2.1', http);
    const route = { mark: 1, source: base.target.ip };
    const probes = [
      base,
      probe('192.0.2.2', http),
      { ...base, target: { ...base.target, port: 81 } },
      { ...base, target: { ...base.target, route } },
      { ...base, target: { ...base.target, route: { ...route, mark: 2 } } },
      { ...base, intervalMs: 5000 },
      { ...base, timeoutMs: 500 },
      probe('192.0.2.1', specOf({ https: {} })),
      probe('192.0.2.1', specOf({ http: { path: '/x' } })),
      probe('192.0.2.1', specOf({ http: { headers: [{ name: 'a', value: 'b' }] } })),
    ];
    assert.equal(new Set(probes.map(probeKey)).size, probes.length);
  });
});

describe('sharing', () => {
  it('one probe serves all checks with the same spec and target', () => {
    const checks = ['a', 'b', 'c'].map((id) => check(id));
    const { sharing, addedProbes, addedCounters } = shareProbes(noSharing, checks, nothingKnown);
    assert.equal(addedProbes.length, 1);
    assert.equal(addedCounters.length, 1);
    assert.equal(new Set(sharing.counterOf.values()).size, 1);
  });

  it('checks with other thresholds have a counter of their own, and share the probe', () => {
    const strict = { policy: { successThreshold: 2, failureThreshold: 1 } };
    const { addedProbes, addedCounters } = shareProbes(
      noSharing,
      [check('a'), check('b', strict)],
      nothingKnown,
    );
    assert.equal(addedProbes.length, 1);
    assert.equal(addedCounters.length, 2);
  });

  it('the same checks again change nothing, and neither does their order', () => {
    const checks = [check('a'), check('b', { probe: probe('192.0.2.2') })];
    const { sharing } = shareProbes(noSharing, checks, nothingKnown);
    const again = shareProbes(sharing, structuredClone(checks).toReversed(), nothingKnown);
    assert.deepEqual(
      [again.addedProbes, again.removedProbes, again.addedCounters, again.removedCounters],
      [[], [], [], []],
    );
  });

  it('an edited check continues from its verdict, and other checks are not interrupted', () => {
    const down: CheckState = {
      ...firstCheckState({ kind: 'kept', isUp: false }, 0),
      reason: 'ConnectionRefused',
    };
    const first = shareProbes(
      noSharing,
      [check('a'), check('b', { probe: probe('192.0.2.2') })],
      nothingKnown,
    );
    const edited = [
      check('a', { probe: probe('192.0.2.1', http) }),
      check('b', { probe: probe('192.0.2.2') }),
    ];
    const change = shareProbes(first.sharing, edited, () => down);
    assert.equal(change.addedProbes.length, 1);
    assert.equal(change.removedProbes.length, 1);
    assert.deepEqual(
      change.addedCounters.map(({ start }) => start),
      [{ kind: 'kept', isUp: false, reason: 'ConnectionRefused', sinceMs: 0 }],
    );
    assert.equal(change.sharing.counterOf.get('b'), first.sharing.counterOf.get('b'));
  });

  it('a check without a verdict starts in its new initial state', () => {
    const first = shareProbes(noSharing, [check('a')], nothingKnown);
    const unproven = firstCheckState({ kind: 'new', initialState: 'Down' }, 0);
    const edited = check('a', {
      probe: probe('192.0.2.1', http),
      start: { kind: 'new', initialState: 'Up' },
    });
    const { addedCounters } = shareProbes(first.sharing, [edited], () => unproven);
    assert.deepEqual(addedCounters[0]?.start, { kind: 'new', initialState: 'Up' });
  });

  it('keeps probes, counters and checks consistent through any sequence of changes', async () => {
    const anyCheck: fc.Arbitrary<Check> = fc.record({
      id: fc.constantFrom('a', 'b', 'c', 'd', 'e'),
      probe: fc
        .record({ last: fc.integer({ min: 1, max: 3 }), path: fc.constantFrom('/', '/x') })
        .map(({ last, path }) => probe(`192.0.2.${last}`, specOf({ http: { path } }))),
      policy: fc.record({ successThreshold: fc.constantFrom(1, 2), failureThreshold: fc.constant(3) }),
      start: fc.constant({ kind: 'new' as const, initialState: 'Down' as const }),
    });
    const states = fc.array(fc.uniqueArray(anyCheck, { selector: ({ id }) => id, maxLength: 5 }), {
      maxLength: 8,
    });
    await fc.assert(
      fc.property(states, (sequence) => {
        let sharing = noSharing;
        const probes = new Set<number>();
        const counters = new Set<number>();
        for (const checks of sequence) {
          const change = shareProbes(sharing, checks, nothingKnown);
          for (const id of change.removedProbes) assert.ok(probes.delete(id));
          for (const id of change.removedCounters) assert.ok(counters.delete(id));
          for (const { id } of change.addedProbes) probes.add(id);
          for (const { counter } of change.addedCounters) counters.add(counter.id);
          sharing = change.sharing;
          assert.deepEqual(probes, new Set([...sharing.probes.values()].map(({ id }) => id)));
          assert.deepEqual(counters, new Set([...sharing.counterOf.values()].map(({ id }) => id)));
          assert.equal(sharing.probes.size, new Set(checks.map((one) => probeKey(one.probe))).size);
          assert.deepEqual(new Set(sharing.counterOf.keys()), new Set(checks.map(({ id }) => id)));
        }
      }),
    );
  });
});
