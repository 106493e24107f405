import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { serviceStatus } from '../../../../src/controller/services/service-status.ts';
import { virtualService } from '../../balancing/plan/world.ts';

const [ip, now] = ['192.0.2.10', '2030-01-01T00:00:00Z'];

/** @param published the mode that the Service has, if it has the address */
function listModes(
  published,
  { accepted = 'True', programmed = 'True', generation = 1, count = 1, spec = {}, ...facts },
) {
  const conditions = Object.entries({ Accepted: accepted, Programmed: programmed }).map(([type, status]) => ({
    type,
    status,
    reason: type,
    message: '',
    lastTransitionTime: now,
    observedGeneration: 1,
  }));
  const counts = { realServers: 1, serving: 1, draining: 0, directors: 1, programmed: count };
  const status = { addresses: [{ ip, since: now }], conditions, counts };
  const { loadBalancer } = serviceStatus(
    {
      ingress: published ? [{ ip, ipMode: published }] : [],
      ipFamilies: ['IPv4'],
      hints: { assignedAddresses: [] },
    },
    {
      virtualService: { ...virtualService('web', spec), metadata: { generation }, status },
      problems: [],
      outages: [],
      hasPortConflict: () => false,
      isNodeAddress: () => false,
      isReleased: () => false,
      now,
      ...facts,
    },
  );
  return loadBalancer.ingress.map(({ ipMode }) => ipMode).join();
}

describe('the ipMode of a Service', () => {
  const local = { spec: { forwarding: { method: 'DR', deliverTo: 'Node' } } };
  const [unserved, ranges] = [
    { programmed: 'False', count: 0 },
    { spec: { sourceRanges: ['203.0.113.0/24'] } },
  ];

  for (const [what, published, facts, expected] of [
    ['is absent until a director serves it', undefined, unserved, ''],
    ['stays VIP, so that kube-proxy serves, until all directors do', 'VIP', { programmed: 'False' }, 'VIP'],
    ['is then Proxy', 'VIP', {}, 'Proxy'],
    ['stays while no director is left', 'Proxy', unserved, 'Proxy'],
    ['is VIP at once with Local', undefined, { ...local, ...unserved }, 'VIP'],
    ['also if it was Proxy', 'Proxy', { ...local, ...unserved }, 'VIP'],
    ['but not while that edit is rejected', 'Proxy', { ...local, accepted: 'False' }, 'Proxy'],
    ['nor before it is accepted', 'Proxy', { ...local, generation: 2 }, 'Proxy'],
    ['is VIP if nodes apply its source ranges', 'Proxy', { ...ranges, hasRangesOnNodes: true }, 'VIP'],
    ['is Proxy if they do not', 'Proxy', ranges, 'Proxy'],
    ['is Proxy on the address of a node', 'VIP', { ...local, isNodeAddress: () => true }, 'Proxy'],
    [
      'is Proxy while another service has its port',
      'VIP',
      { ...local, hasPortConflict: () => true },
      'Proxy',
    ],
  ])
    it(what, () => assert.equal(listModes(published, facts), expected));
});
