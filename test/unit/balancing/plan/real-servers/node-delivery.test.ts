import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseCidr, type IpAddress } from '#base';
import type { DesiredStateInput, DirectorFacts } from '#plan';
import {
  addressPool,
  clusterFacts,
  desire,
  draining,
  endpoint,
  errorsOf,
  podServer,
  slice,
  virtualService,
  webKey,
} from '../world.ts';

const nodes = {
  a: { addresses: ['10.0.1.1', '2001:db8:1::1'] as IpAddress[] },
  b: { addresses: ['10.0.1.2'] as IpAddress[] },
  far: { addresses: ['10.9.0.1'] as IpAddress[] },
  storage: { addresses: ['10.9.0.3', '10.0.1.3'] as IpAddress[] },
  own: {
    addresses: ['10.0.0.1'] as IpAddress[],
    path: { addresses: ['169.254.80.1', 'fd4c::1'] as IpAddress[], hardwareAddress: '02:4c:00:00:00:01' },
  },
  other: {
    addresses: ['10.0.0.2'] as IpAddress[],
    path: { addresses: ['169.254.80.2', 'fd4c::2'] as IpAddress[], hardwareAddress: '02:4c:00:00:00:02' },
  },
};
const facts: DirectorFacts = {
  ...clusterFacts,
  uplinks: [{ name: 'eth0', mtu: 1500, subnets: ['10.0.0.0/16', '2001:db8:1::/64'].map(parseCidr) }],
  cluster: { nodeAddresses: [], podCidrs: [], serviceCidrs: [], apiServerAddresses: [], nodes },
};
const app = podServer('app', 'web');
const toNodes = (spec: object = {}) =>
  virtualService('web', { forwarding: { method: 'DR', deliverTo: 'Node' }, ...spec });
const on = (nodeName: string, address: string, more: object = {}) => endpoint(address, { nodeName, ...more });

/** `rip:port=weight`, with `-` while it drains. */
function serversOf(more: Partial<DesiredStateInput>, key = webKey): readonly string[] {
  const input = { facts, virtualServices: [toNodes()], realServers: [app], ...more };
  const servers = desire(input).services.get(key)?.realServers ?? new Map();
  return [...servers]
    .map(([name, { config, intent }]) => `${name}=${config.weight}${intent !== 'Serving' ? '-' : ''}`)
    .toSorted();
}

describe('deliverTo: Node', () => {
  it('sends clients to the nodes of pods, with the weight of their ready pods', () => {
    const slices = [slice(app, [on('a', '10.244.1.5'), on('a', '10.244.1.6'), on('b', '10.244.2.5')])];
    assert.deepEqual(serversOf({ realServerSlices: slices }), ['10.0.1.1:80=200', '10.0.1.2:80=100']);
  });

  it('takes the address that directors reach, if a node has several', () => {
    const slices = [slice(app, [on('storage', '10.244.3.5')])];
    assert.deepEqual(serversOf({ realServerSlices: slices }), ['10.0.1.3:80=100']);
  });

  it('goes to the virtual port, whatever port the pods have, each in a slice of its own', () => {
    const slices = [8080, 9090].map((port, index) =>
      slice(app, [on('a', `10.244.1.${index + 5}`)], { ports: [{ port }] }, `app-${index}`),
    );
    assert.deepEqual(serversOf({ realServerSlices: slices }), ['10.0.1.1:80=200']);
  });

  it('a pod that ends does not count while another one of its node is ready', () => {
    const slices = [slice(app, [on('a', '10.244.1.5'), draining('10.244.1.6', 0, { nodeName: 'a' })])];
    assert.deepEqual(serversOf({ realServerSlices: slices }), ['10.0.1.1:80=100']);
  });

  it('a node whose pods all end drains, and serves on while no other node can', () => {
    const ending = draining('10.244.1.5', 0, { nodeName: 'a' });
    assert.deepEqual(serversOf({ realServerSlices: [slice(app, [ending, on('b', '10.244.2.5')])] }), [
      '10.0.1.1:80=0-',
      '10.0.1.2:80=100',
    ]);
    assert.deepEqual(serversOf({ realServerSlices: [slice(app, [ending])] }), ['10.0.1.1:80=100']);
  });

  it('shares the weight of a group by pods and not by nodes', () => {
    const group = podServer('app', 'web', { weightOf: 'Group', weight: 90 });
    const slices = [slice(group, [on('a', '10.244.1.5'), on('a', '10.244.1.6'), on('b', '10.244.2.5')])];
    assert.deepEqual(serversOf({ realServers: [group], realServerSlices: slices }), [
      '10.0.1.1:80=2',
      '10.0.1.2:80=1',
    ]);
  });

  it('has a limit of connections for each pod', () => {
    const limited = podServer('app', 'web', { upperThreshold: 10 });
    const slices = [slice(limited, [on('a', '10.244.1.5'), on('a', '10.244.1.6')])];
    const goal = desire({
      facts,
      virtualServices: [toNodes()],
      realServers: [limited],
      realServerSlices: slices,
    });
    const [server] = goal.services.get(webKey)?.realServers.values() ?? [];
    assert.equal(server?.config.upperThreshold, 20);
  });

  it('serves ports at which nodes are run: packets have the virtual address', () => {
    const ssh = toNodes({ ports: [{ port: 22 }] });
    const slices = [slice(app, [on('a', '10.244.1.5')])];
    const key = webKey.replace(':80', ':22');
    assert.deepEqual(serversOf({ virtualServices: [ssh], realServerSlices: slices }, key), [
      '10.0.1.1:22=100',
    ]);
  });

  it('reaches pods of directors past IPVS, at the same addresses from each of them', () => {
    const slices = [slice(app, [on('own', '10.244.8.5'), on('other', '10.244.9.5'), on('a', '10.244.1.5')])];
    const input = { facts, virtualServices: [toNodes()], realServers: [app], realServerSlices: slices };
    assert.deepEqual(serversOf(input), ['10.0.1.1:80=100', '169.254.80.1:80=100', '169.254.80.2:80=100']);
    assert.deepEqual(desire(input).nodePaths, {
      uplink: 'eth0',
      hardwareAddress: '02:4c:00:00:00:01',
      nodes: [nodes.own.path, nodes.other.path],
    });
    assert.equal(desire(input).packetRules.hasNodePaths, true);
    const toPods = desire({ ...input, virtualServices: [virtualService('web')] });
    assert.deepEqual([toPods.nodePaths, toPods.packetRules.hasNodePaths], [undefined, false]);
  });

  it('serves no pods of directors where the kernel has no way to them', () => {
    const slices = [slice(app, [on('own', '10.244.8.5'), on('other', '10.244.9.5'), on('a', '10.244.1.5')])];
    const input = { virtualServices: [toNodes()], realServers: [app], realServerSlices: slices };
    const without = { ...facts, hasNodePaths: false };
    assert.deepEqual(serversOf({ ...input, facts: without }), ['10.0.1.1:80=100']);
    assert.deepEqual(errorsOf(desire({ ...input, facts: without })), [
      'NodeIsDirector app spec.podSelector',
      'NodeIsDirector app spec.podSelector',
    ]);
    // A controller counts them, and knows no uplinks.
    const ofController = { ...facts, ownAddresses: [], uplinks: [] };
    assert.equal(serversOf({ ...input, facts: ofController }).length, 3);
  });

  it('asks a director for the health of its pods at the address of its node', () => {
    const healthCheck = { http: { path: '/healthz' }, port: 32_000 };
    const slices = [slice(app, [on('other', '10.244.9.5')])];
    const goal = desire({
      facts,
      virtualServices: [toNodes({ healthCheck })],
      realServers: [app],
      realServerSlices: slices,
    });
    const [server] = goal.services.get(webKey)?.realServers.values() ?? [];
    assert.deepEqual(server?.check?.probe.target, { ip: '10.0.0.2', port: 32_000 });
  });

  const words = { tcp: { send: { text: 'words of a tenant' } } };
  for (const [what, healthCheck, isChecked, more = {}] of [
    ['bytes to any port', { ...words, port: 9999 }, false],
    ['bytes to the virtual port', words, false],
    ['bytes to a node port', { ...words, port: 31_000 }, false],
    [
      'a datagram to a node port',
      { udp: { payload: { text: 'x' }, expect: { text: 'y' } }, port: 31_000 },
      false,
    ],
    ['its own path to a node port', { http: { path: '/admin' }, port: 31_000 }, false],
    ['the usual request to any port', { http: { path: '/healthz' }, port: 9999 }, false],
    ['the usual request to a node port', { http: { path: '/healthz' }, port: 31_000 }, true],
    ['bytes to the health port of its Service', { ...words, port: 9999 }, true, { nodeHealthPort: 9999 }],
    [
      'bytes beside the health port of its Service',
      { ...words, port: 9999 },
      false,
      { nodeHealthPort: 9998 },
    ],
    ['bytes to a node that a pool allows', { ...words, port: 9999 }, true, { cidrs: ['10.0.1.0/24'] }],
  ] as const)
    it(`a check that sends ${what} ${isChecked ? 'runs' : 'does not run, and the node serves with a warning'}`, () => {
      const { cidrs = [], ...ofEndpoint } = more;
      const own = podServer('app', 'web', { healthCheck });
      for (const [service, server] of [
        [toNodes({ healthCheck }), app],
        [toNodes(), own],
      ]) {
        const goal = desire({
          facts,
          addressPools: [addressPool('public', { realServerCIDRs: cidrs })],
          virtualServices: [service],
          realServers: [server],
          realServerSlices: [slice(server, [on('a', '10.244.1.5', ofEndpoint)])],
        });
        const [node] = goal.services.get(webKey).realServers.values();
        assert.equal(node.check !== undefined, isChecked);
        assert.deepEqual(
          goal.rejections.map(({ severity, reason }) => `${severity} ${reason}`),
          isChecked ? [] : ['warning NodeCheckNotAllowed'],
        );
      }
    });

  it('goes to other directors in a tunnel where the nodes are beyond a router, and never to itself', () => {
    const tunnel = toNodes({ forwarding: { method: 'TUN', deliverTo: 'Node' } });
    const slices = [
      slice(app, [on('own', '10.244.8.5'), on('other', '10.244.9.5'), on('far', '10.244.7.5')]),
    ];
    const goal = desire({ facts, virtualServices: [tunnel], realServers: [app], realServerSlices: slices });
    const servers = [...(goal.services.get(webKey)?.realServers ?? [])];
    assert.deepEqual(servers.map(([key, { config }]) => `${config.forwarding} ${key}`).toSorted(), [
      'DR 169.254.80.1:80',
      'TUN 10.0.0.2:80',
      'TUN 10.9.0.1:80',
    ]);
    assert.deepEqual(goal.rejections, [], 'nodes tell clients what the tunnel takes');
  });

  const refused: readonly (readonly [
    what: string,
    endpoint: ReturnType<typeof endpoint>,
    reason: string,
    spec?: object,
  ])[] = [
    ['without a node', endpoint('10.244.1.5'), 'NodeUnknown'],
    ['on a node that does not exist', on('constructor', '10.244.1.5'), 'NodeUnknown'],
    ['on a node beyond a router', on('far', '10.244.1.5'), 'NodeOutOfReach'],
    [
      'on a node without an address of the family',
      on('b', '2001:db8:2::5'),
      'NodeAddressMissing',
      { addresses: [{ ip: '2001:db8::10' }] },
    ],
    [
      'on a node whose tunnel takes the other family only',
      on('b', '2001:db8:2::5'),
      'NodeAddressMissing',
      { addresses: [{ ip: '2001:db8::10' }], forwarding: { method: 'TUN', deliverTo: 'Node' } },
    ],
  ];
  for (const [what, bad, reason, spec] of refused)
    it(`refuses an endpoint ${what}, and only this one`, () => {
      const good = spec === undefined ? on('a', '10.244.1.9') : on('a', '2001:db8:2::9');
      const input = { facts, realServers: [app], realServerSlices: [slice(app, [bad, good])] };
      const goal = desire({ ...input, virtualServices: [toNodes(spec)] });
      assert.deepEqual(errorsOf(goal), [`${reason} app spec.podSelector`]);
      assert.equal([...goal.services.values()][0]?.realServers.size, 1);
    });
});
