import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { firstCheckState } from '#health/pure';
import { DirectorHealth, createFixedChecker } from '../../../../src/director/health/director-health.ts';
import { desire, realServer, virtualService, webKey } from '../../balancing/plan/world.ts';

/** A director whose prober never reports, so that each check stays in the state in which it began. */
function start(options = {}) {
  const [states, prober] = [new Map(), { nowMs: 100_000, overdue: 0 }];
  const checker = {
    ...createFixedChecker((entry) => states.get(entry)),
    takeChanged: () => [],
    proberHealth: () => prober,
    setChecks(checks, gone) {
      for (const id of gone) states.delete(id);
      for (const { id, start: beginning } of checks)
        states.getOrInsert(id, firstCheckState(beginning, prober.nowMs));
    },
  };
  const health = new DirectorHealth({
    checker,
    nowMs: () => prober.nowMs,
    wallMs: () => 900_000,
    ...options,
  });
  const evaluate = (addresses: readonly string[], table = new Map(), spec = {}) => {
    const virtualServices = [virtualService('web', { healthCheck: { tcp: {} }, ...spec })];
    return health.evaluate(
      desire({ virtualServices, realServers: [realServer('a', 'web', addresses)] }),
      table,
      false,
    );
  };
  return { states, prober, evaluate };
}

const [first, second] = ['10.0.0.5', '10.0.0.6'];
const inUse = new Map([
  [webKey, { config: {}, realServers: new Map([[`${first}:80`, { config: { weight: 100 } }]]) }],
]);
const listUsed = ({ desired }) =>
  [...desired.services.values()].flatMap(({ realServers }) =>
    [...realServers.values()].flatMap(({ key, config }) => (config.weight > 0 ? key.rip : [])),
  );

describe('the health stage of a director', () => {
  it('probes the servers that are desired, and no others', () => {
    const { states, evaluate } = start();
    evaluate([first, second]);
    evaluate([second]);
    assert.deepEqual([...states.keys()], [`${webKey} ${second}:80`]);
  });

  it('keeps a server in use that the kernel uses, also through a change of portGrouping', () => {
    const { evaluate } = start();
    assert.deepEqual(listUsed(evaluate([first, second], inUse)), [first]);
    assert.deepEqual(listUsed(evaluate([first, second], inUse, { portGrouping: 'Together' })), [first]);
  });

  it('asks for a round when the wait for a first probe ends', () => {
    const { wakeInMs, health } = start().evaluate([first]);
    assert.deepEqual([wakeInMs, health.clockOffsetMs], [5000, 800_000]);
    assert.equal(start().evaluate([first], inUse).wakeInMs, undefined);
  });

  it('takes over the isolation of the previous process only until it has its own results', () => {
    const { states, evaluate } = start({ wasIsolated: true });
    assert.equal(evaluate([first], inUse).health.memory.isolation, 'MostServersFail');
    for (const id of states.keys()) states.set(id, firstCheckState({ kind: 'kept', isUp: true }, 0));
    assert.equal(evaluate([first], inUse).health.memory.isolation, undefined);
  });

  it('notices within a second that probes are late', () => {
    const { prober, evaluate } = start();
    const isLateAt = (nowMs: number, overdue: number) => {
      Object.assign(prober, { nowMs, overdue });
      return evaluate([first]).health.isProberLate;
    };
    assert.deepEqual([isLateAt(1000, 0), isLateAt(1999, 1), isLateAt(2000, 1)], [false, false, true]);
  });
});
