/** "When a director withdraws its routes" in docs/reference/bgp.md: the limits of each rule. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import { vipAddressProtocol } from '#host-network';
import { applyHealth, noHealthMemory } from '#plan';
import { FitnessMonitor } from '../../../../src/director/fitness/fitness-monitor.ts';
import { decideFitness } from '../../../../src/director/fitness/fitness-decision.ts';
import { addressPool, desire, realServer, virtualService } from '../../balancing/plan/world.ts';

describe('a director withdraws', () => {
  const fit = {
    isServing: true,
    isMaster: false,
    faults: [],
    lostVips: [],
    announced: ['p'],
    interrupted: [],
  };
  const [master, faulty, lost] = [
    { isMaster: true },
    { faults: ['NetworkUnavailable'] },
    { lostVips: ['a'] },
  ];
  const [cutOff, drained] = [{ announced: [], interrupted: ['p'] }, { isDrained: true }];
  const noMaster = { hasOtherMaster: false };

  for (const [what, own, others, more, expected] of [
    ['a lost VIP', lost, [master], {}, 'a'],
    ['not before the others have had their time', lost, [master], { nowMs: 104_499 }, ''],
    ['not before another is the routed master', lost, [master], noMaster, ''],
    ['nothing for a fault of the host before that', faulty, [{}], noMaster, ''],
    [
      'nothing as the routed master, even if it is joining',
      { ...faulty, ...master },
      [{}],
      { ...noMaster, isJoining: true },
      '',
    ],
    ['all when it is drained', {}, [master], drained, 'All'],
    ['but not as the routed master', master, [{}], drained, ''],
    [
      'and not the last route, if the master is drained too',
      {},
      [{ ...master, ...cutOff, isServing: false }],
      drained,
      '',
    ],
    ['all beside a master without sessions to lose', {}, [{ ...master, announced: [] }], drained, 'All'],
    ['all beside a master that has lost only some', {}, [{ ...master, interrupted: ['q'] }], drained, 'All'],
    ['all if it has no session itself', cutOff, [{ ...master, ...cutOff }], drained, 'All'],
    ['all if no master is known', {}, [cutOff], drained, 'All'],
  ] as const)
    it(what, () => {
      const facts = {
        own: { ...fit, ...own },
        others: others.map((other) => ({ ...fit, ...other })),
        hasOtherMaster: true,
        detectionSkewMsOf: () => 2000,
        nowMs: 104_500,
        ...more,
      };
      const { withdrawn } = decideFitness(facts, decideFitness({ ...facts, nowMs: 100_000 }));
      assert.equal(withdrawn === 'All' ? withdrawn : [...withdrawn].join(), expected);
    });
});

describe('a director beside a silent routed master', () => {
  const vip = '192.0.2.10';

  /** @returns a function that gives the verdict at a second after the start */
  function start({ spec = {}, isUp = true, node = {}, addresses = [], hasOtherRoutedMaster = true } = {}) {
    const declared = desire({
      addressPools: [addressPool('routed', { announce: { routed: {} } })],
      virtualServices: [virtualService('web', { healthCheck: { tcp: {}, intervalSeconds: 5 }, ...spec })],
      realServers: [realServer('web', 'web', ['10.0.0.5'])],
    });
    const stateOf = (entry: string) => ({
      isUp: isUp || !entry.includes('10.0.0.5'),
      isProven: true,
      sinceMs: 0,
    });
    const input = {
      desired: declared,
      observations: { stateOf, kernelWeightOf: () => 1 },
      memory: noHealthMemory,
      nowMs: 0,
    };
    const { desired: effective, memory: health } = applyHealth(input);
    let nowMs = 0;
    const host = {
      failover: { hasOtherRoutedMaster },
      traffic: { hasRoute: () => true },
      state: { addresses },
    };
    const options = {
      host,
      clock: { monotonicMs: () => nowMs },
      nodeName: 'own',
      logger: { info() {}, warn() {} },
    };
    const monitor = new FitnessMonitor(options, new Caches());
    const facts = { peers: [{ ip: '10.0.0.1' }, { ip: '10.0.0.2' }], nodes: { own: node } };
    return (second: number, more = {}) => {
      nowMs = 100_000 + 1000 * second;
      return monitor.evaluate({
        sourceSnapshot: { cluster: { facts }, isComplete: true, ...more },
        declared,
        effective,
        health,
      });
    };
  }

  it('withdraws a VIP without servers, or with only a backup, after one interval and 2.5 seconds', () => {
    for (const spec of [{}, { sorryServer: { addresses: ['10.0.0.9'] } }]) {
      const judgeAt = start({ spec, isUp: false });
      assert.deepEqual(
        [0, 7.4, 7.5].map((second) => Array.from(judgeAt(second).withdrawn)),
        [[], [], [vip]],
      );
    }
  });

  it('announces nothing for 20 seconds if it starts with a fault, unless it has routes already', () => {
    const faulty = { node: { isNetworkUnavailable: true }, hasOtherRoutedMaster: false };
    const judgeAt = start(faulty);
    assert.deepEqual(
      [0, 19.9, 20].map((second) => judgeAt(second).withdrawn === 'All'),
      [true, true, false],
    );
    const own = { device: 'lvs0', protocol: vipAddressProtocol };
    assert.deepEqual(
      [[own, {}], [{ ...own, device: 'eth0' }]].map(
        (addresses) => start({ ...faulty, addresses })(0).withdrawn === 'All',
      ),
      [false, true],
    );
  });

  it('can serve once it has had a full list of the objects', () => {
    const judgeAt = start();
    assert.deepEqual(
      [false, true, false].map((isComplete) => judgeAt(0, { isComplete }).canServe),
      [false, true, true],
    );
  });
});
