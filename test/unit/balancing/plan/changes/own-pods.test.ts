import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { holdBackOwnPods } from '../../../../../src/balancing/plan/changes/own-pods.ts';

const nodes = ['node', 'own'].map((name) => ({ hardwareAddress: name, addresses: [name] }));

/** `pod` is a NAT server, and the others are nodes. */
const serviceOf = (weights) => ({
  realServers: new Map(
    Object.entries(weights).map(([rip, weight]) => [
      rip,
      { key: { rip }, config: { weight, forwarding: rip === 'pod' ? 'NAT' : 'DR' } },
    ]),
  ),
});

describe('after a change to Local, the pods on a director', () => {
  const both = { own: 1, node: 1 };

  for (const [what, desired, inKernel, expected, bridged] of [
    ['wait while a NAT server drains', both, { pod: 0 }, 'own 0, node 1'],
    ['do not wait for a node that drains', both, { gone: 0 }, 'own 1, node 1'],
    ['do not wait for a NAT server that stays', { ...both, pod: 1 }, { pod: 1 }, 'own 1, node 1, pod 1'],
    [
      'wait for one that stays only during the edit',
      { ...both, pod: 1 },
      { pod: 1 },
      'own 0, node 1, pod 1',
      'Servers',
    ],
    [
      'end the drain if no other node serves',
      { own: 1, node: 0 },
      { pod: 0 },
      'own 0, node 0, pod ForceRemoved',
    ],
    ['end no drain if they do not serve themselves', { own: 0, node: 1 }, { pod: 0 }, 'own 0, node 1'],
  ])
    it(what, () => {
      const service = { ...serviceOf(desired), bridged };
      const { realServers } = holdBackOwnPods(service, serviceOf(inKernel), {
        nodes,
        hardwareAddress: 'own',
      });
      const servers = [...realServers].map(
        ([name, { config, intent }]) => `${name} ${intent ?? config.weight}`,
      );
      assert.equal(servers.join(', '), expected);
    });
});
