import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { failed, passed } from '../../../../../src/balancing/health/policy/outcome.ts';
import { ConntrackDropDetector } from '../../../../../src/balancing/health/prober/drop-watch.ts';

const full = { entries: 500, limit: 500, drops: 7 };
const timeout = failed('ConnectTimeout');

describe('a probe while conntrack drops packets', () => {
  const cases = [
    ['tcp', timeout, true],
    ['udp', failed('ConnectFailed'), true],
    ['dns', failed('AnswerTimeout'), true],
    ['icmp', failed('AnswerTimeout'), true],
    ['http', failed('AnswerTimeout'), false],
    ['tcp', failed('ConnectionRefused'), false],
    ['tcp', passed, false],
  ] as const;
  for (const [type, outcome, isDropped] of cases)
    it(`${type}, ${JSON.stringify(outcome)}: ${isDropped ? 'is void' : 'counts'}`, () =>
      assert.equal(new ConntrackDropDetector(() => full).mayHaveDropped(type, outcome, 0, 1000), isDropped));

  it('counts again once nothing is dropped, although the table stays full', () => {
    const watch = new ConntrackDropDetector(() => full);
    const results = [0, 10, 2000].map((startMs) =>
      watch.mayHaveDropped('tcp', timeout, startMs, startMs + 1000),
    );
    assert.deepEqual(results, [true, true, false]);
  });

  it('counts if the table has room, or conntrack is not loaded', () => {
    for (const reading of [{ ...full, entries: 100 }, undefined])
      assert.equal(new ConntrackDropDetector(() => reading).mayHaveDropped('tcp', timeout, 0, 1000), false);
  });
});
