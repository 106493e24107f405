/** "When a director withdraws its routes" in docs/reference/bgp.md, and what a drained director keeps. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { findLostVips, quiesceDirector, tableWithoutMaintenance, withdrawRoutedVips } from '#plan';
import { withdrawUnservedVips } from '../../../../../src/balancing/plan/health/withdrawal.ts';

const [vip, otherVip, linkVip] = ['198.51.100.1', '198.51.100.2', '192.0.2.10'];
const vips = [
  { vip, device: 'lvs0' },
  { vip: otherVip, device: 'lvs0' },
  { vip: linkVip, device: 'eth0' },
];

/** @param ports each with the weight of its only server, and further fields of that and of the service */
const stateOf = (...ports) => ({
  vips,
  allocations: { marks: {} },
  services: new Map(
    ports.map(({ ip = vip, weight, server, ...more }, port) => [
      port,
      {
        key: { kind: 'address', vip: ip },
        realServers: new Map([['a', { config: { weight }, ...server }]]),
        ...more,
      },
    ]),
  ),
});
const listAnnounced = (state) =>
  state.vips.flatMap((binding) => (binding.device === 'lo' ? [] : binding.vip));
const [serving, empty] = [{ weight: 1 }, { weight: 0 }];

describe('a routed VIP is lost', () => {
  for (const [what, declared, effective, expected] of [
    ['if all its servers fail', [serving], [empty], [vip]],
    ['not while one port is served', [serving, serving], [empty, serving], []],
    ['not if the objects give it no server', [empty], [empty], []],
    ['if its only servers are other directors', [{ ...empty, omitsPeers: true }], [empty], [vip]],
    [
      'although a service for probes has a server',
      [serving, { ...serving, isForProbes: true }],
      [empty, serving],
      [vip],
    ],
    ['not if it is on a link', [{ ...serving, ip: linkVip }], [{ ...empty, ip: linkVip }], []],
  ] as const)
    it(what, () =>
      assert.deepEqual([...findLostVips(stateOf(...declared), stateOf(...effective))], expected),
    );
});

it('only lost VIPs are withdrawn, and never those on a link', () => {
  assert.deepEqual(listAnnounced(withdrawRoutedVips(stateOf(), new Set([vip, linkVip]))), [
    otherVip,
    linkVip,
  ]);
  assert.deepEqual(listAnnounced(withdrawRoutedVips(stateOf())), [linkVip]);
});

it('withdrawWithoutServers affects only its own pool, and counts only servers that serve clients', () => {
  const spec = {
    addresses: [{ first: vip, last: vip }],
    announce: { routed: { withdrawWithoutServers: true } },
  };
  const pools = { accepted: { addressPools: [{ spec }] }, acceptedServices: { floating: new Set() } };
  assert.deepEqual(
    [serving, empty, { ...serving, isForProbes: true }, { ...serving, server: { refuses: true } }].map(
      (port) => listAnnounced(withdrawUnservedVips({ ...stateOf(port), ...pools })).length,
    ),
    [3, 2, 2, 2],
  );
});

describe('a drained director', () => {
  for (const [what, port, expected] of [
    ['gives a server weight 0', { ...serving, server: { intent: 'Serving' } }, 'Serving 0'],
    [
      'still probes through its VIPs',
      { ...serving, server: { intent: 'Serving' }, isForProbes: true },
      'Serving 1',
    ],
    [
      'still serves as a server of the master',
      { ...serving, server: { intent: 'Serving', servesPeers: 'Only' } },
      'Serving 1',
    ],
    [
      'lets the sticky clients of a drained server move',
      { ...empty, server: { intent: 'Drained' } },
      'Standby 0',
    ],
    ['keeps the connections of an unready pod', { ...empty, server: { intent: 'Unready' } }, 'Unready 0'],
  ])
    it(what, () => {
      const [{ intent, config }] = quiesceDirector(stateOf(port)).services.get(0).realServers.values();
      assert.equal(`${intent} ${config.weight}`, expected);
    });

  it('counts its servers of weight 0 as healthy after a restart, unless they were leaving', () => {
    const weightOf = (inKernel: number, isLeaving: boolean) =>
      tableWithoutMaintenance(stateOf({ weight: inKernel }).services, stateOf({ weight: 9 }), () => isLeaving)
        .get(0)
        .realServers.get('a').config.weight;
    assert.deepEqual([weightOf(0, false), weightOf(0, true), weightOf(4, false)], [9, 0, 4]);
  });
});
