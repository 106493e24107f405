import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import {
  allocateBackends,
  releaseSections,
  type BackendAllocation,
} from '../../../../src/l7/switch/desired/backend-allocations.ts';
import { omittedSectionLine } from '../../../../src/l7/switch/configuration/configuration.ts';
import { toPercentages } from '../../../../src/l7/switch/routes/share.ts';

const backend = fc.record({
  key: fc.constantFrom(...Array.from({ length: 40 }, (_, index) => `backend-${index}`)),
  lines: fc.constant([]),
  name: fc.constant(''),
  servers: fc.uniqueArray(
    fc.nat(20).map((server) => `198.51.100.${server}:80`),
    { maxLength: 12 },
  ),
});
const backends = fc.uniqueArray(backend, { maxLength: 30, selector: ({ key }) => key });

describe('places of backends', () => {
  it('have all servers, and keep numbers and slots while they are used', async () => {
    await fc.assert(
      fc.property(fc.array(backends, { minLength: 2, maxLength: 6 }), (steps) => {
        let last: readonly BackendAllocation[] = [];
        for (const wanted of steps) {
          const next = allocateBackends(last, wanted);
          for (const { key, servers } of wanted) {
            const number = next.findIndex((allocation) => allocation.key === key);
            const { slots } = next[number] ?? { slots: [] };
            assert.deepEqual(new Set(slots.filter((slot) => slot !== undefined)), new Set(servers));
            const before = last.findIndex((allocation) => allocation.key === key);
            if (before < 0) {
              // A place that was given up a moment ago may still have requests.
              assert.ok(last[number]?.key === undefined);
              continue;
            }
            assert.equal(number, before);
            last[before]?.slots.forEach((server, slot) => {
              if (server !== undefined && servers.includes(server)) assert.equal(slots[slot], server);
            });
          }
          assert.ok(next.length <= 30 + 30 + 16, `${next.length} places`);
          last = next;
        }
      }),
    );
  });
});

it('unused sections leave HAProxy, and their numbers are used again', () => {
  const named = (prefix: string, length: number) =>
    Array.from({ length }, (_, index) => ({
      key: `${prefix}${index}`,
      name: '',
      lines: [prefix],
      servers: [],
    }));
  const quiet = named('quiet', 1);
  const sizes = [];
  let last = allocateBackends([], [...named('a', 2000), ...quiet]);
  for (const others of [named('b', 2000), named('c', 2000), named('c', 1900), [], named('d', 1)]) {
    last = releaseSections(allocateBackends(last, [...others, ...quiet]));
    assert.equal(last[2000]?.key, 'quiet0');
    assert.ok(last.length <= 4200, `${last.length} numbers`);
    sizes.push(last.filter(({ lines }) => lines[0] !== omittedSectionLine).length);
  }
  assert.deepEqual(sizes, [2102, 2102, 2102, 17, 18]);
});

describe('shares', () => {
  it('are 100 parts, none further than one from its weight, and none of them nothing', async () => {
    const weights = fc.array(fc.nat(1_000_000), { minLength: 1, maxLength: 16 });
    await fc.assert(
      fc.property(
        weights.filter((list) => list.some((weight) => weight > 0)),
        (list) => {
          const sum = list.reduce((total, weight) => total + weight, 0);
          const parts = toPercentages(list);
          assert.equal(
            parts.reduce((total, part) => total + part, 0),
            100,
          );
          const tiny = list.filter((weight) => weight > 0 && weight * 100 < sum).length;
          parts.forEach((part, index) => {
            const exact = ((list[index] ?? 0) * 100) / sum;
            assert.equal(part === 0, list[index] === 0);
            assert.ok(Math.abs(part - exact) <= 1 + tiny, `${part} instead of ${exact}`);
          });
        },
      ),
    );
  });
});
