import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { LingeringEndpoints } from '../../../../src/controller/endpoints/lingering-endpoints.ts';
import { virtualService } from '../../balancing/plan/world.ts';

const address = '10.244.1.5';
const ports = [80, 81].map((port) => ({ name: `p${port}`, port }));
const endpoint = { address, podUID: 'pod', phase: 'Serving' };
const runningPod = { uid: 'pod', phase: 'Running', ips: [address], isReady: true };
const lacksPort = { whyEmpty: { reason: 'ServicePortNotFound' } };

/** The slices have `endpoint` with both ports. */
const inputOf = ({
  spec = {},
  server = {},
  name = 'web',
  resolution = {},
  pods = [runningPod],
  stored = endpoint,
}) => ({
  realServer: { metadata: { name }, spec: { serviceRef: { name: 'web' }, ports: [], ...server } },
  resolution: { refused: [], ...resolution },
  lookup: { virtualService: virtualService('web', { ports, ...spec }), podsWithAddress: () => pods },
  stored: [{ resource: { spec: { ports, endpoints: [stored] } } }],
});
const add = (facts, found = []) =>
  new LingeringEndpoints({ monotonicMs: () => 0 }).addLingering(found, inputOf(facts));

describe('while the ports of a Service and a VirtualService disagree, an endpoint', () => {
  const refusedFor = (reason: string) => ({ resolution: { refused: [{ address, reason }] } });
  const ofGateway = { virtualServiceRef: { name: 'a.gateway', port: 'p80' }, serviceRef: { port: 80 } };

  for (const [what, facts, count] of [
    ['stays if the Service lacks the port', { resolution: lacksPort }, 1],
    ['stays if it lacks the port itself', refusedFor('PortNotFound'), 1],
    ['stays if it is no pod', { resolution: lacksPort, pods: [], stored: { address } }, 1],
    [
      'stays if the RealServer names the port',
      { resolution: lacksPort, server: { serviceRef: { port: 80 } } },
      1,
    ],
    ['goes if it is refused for another reason', refusedFor('AddressNotAllowed'), 0],
    ['goes if the Service no longer has it', {}, 0],
    ['goes if its pod has ended', { resolution: lacksPort, pods: [{ ...runningPod, phase: 'Failed' }] }, 0],
    [
      'goes if another pod has its address',
      { resolution: lacksPort, pods: [{ ...runningPod, uid: 'new' }] },
      0,
    ],
    [
      'goes if the RealServer has no Service',
      { resolution: lacksPort, server: { serviceRef: undefined } },
      0,
    ],
    ['goes if the RealServer has ports of its own', { resolution: lacksPort, server: { ports } }, 0],
    [
      'goes if it is the backend of a route',
      { resolution: lacksPort, name: 'a.gateway.p80.x', server: ofGateway },
      0,
    ],
  ])
    it(what, () => assert.equal(add(facts).length, count));

  it('keeps a port that the VirtualService still has, with its present state', () => {
    const found = [{ address, ports: ports.slice(1), entry: { ...endpoint, phase: 'Draining' } }];
    const summarize = (facts) => add(facts, found).map((kept) => [kept.ports.length, kept.entry.phase]);
    assert.deepEqual(summarize({}), [[2, 'Draining']]);
    assert.deepEqual(summarize({ spec: { ports: ports.slice(1) } }), [[1, 'Draining']]);
  });

  it('stays for five seconds', () => {
    let nowMs = 0;
    const lingering = new LingeringEndpoints({ monotonicMs: () => nowMs });
    const countAt = (atMs: number) => (
      (nowMs = atMs),
      lingering.addLingering([], inputOf({ resolution: lacksPort })).length
    );
    assert.deepEqual([1000, 5999, 6000, 7000].map(countAt), [1, 1, 0, 0]);
    assert.equal(lingering.isWaiting, true);
    lingering.addLingering([], inputOf({}));
    assert.equal(lingering.isWaiting, false);
  });
});

describe('a pod that has ended stays with a past deadline, so that its UDP flows move', () => {
  const mixed = [ports[0], { ...ports[1], protocol: 'UDP' }];
  const drain = { udpSeconds: 9 };
  const ended = { ...endpoint, phase: 'Draining', deadline: 0 };

  for (const [what, facts, expected] of [
    ['with udpSeconds', { spec: { ports: mixed, drain } }, [ended]],
    ['with TCP and UDP together', { spec: { ports: mixed, portGrouping: 'Together' } }, [ended]],
    ['not if its flows move anyway', { spec: { ports: mixed } }, []],
    ['not without UDP', { spec: { drain } }, []],
    ['not while it runs', { spec: { ports: mixed, drain }, pods: [runningPod] }, []],
  ] as const)
    it(what, () => {
      const kept = add({ pods: [], stored: { ...endpoint, lastResort: true }, ...facts });
      assert.deepEqual(
        kept.map(({ entry }) => ({ ...entry, deadline: Date.parse(entry.deadline) })),
        expected,
      );
    });

  it('not if a new pod has its address', () => {
    const found = [{ address, ports, entry: { ...endpoint, podUID: 'new' } }];
    assert.deepEqual(add({ spec: { ports: mixed, drain }, pods: [] }, found), found);
  });
});
