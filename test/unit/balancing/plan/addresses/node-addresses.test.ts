/** Pools with `announce.node`. test/kernel/node-address.test.ts has their packets. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatCidr, parseCidr } from '#base';
import { quiesceDirector } from '#plan';
import {
  addressPool,
  busy,
  desire,
  endpoint,
  errorsOf,
  facts,
  ModelDirector,
  podServer,
  realServer,
  slice,
  summarize,
  virtualService,
} from '../world.ts';

const [own, other, behindNat] = ['192.0.2.1', '192.0.2.2', '203.0.113.1'];
const nodes = { a: { addresses: [own], allAddresses: [own, behindNat] }, b: { addresses: [other] } };
const cluster = {
  nodes,
  nodeAddresses: [own, other, behindNat],
  podCidrs: [parseCidr('10.244.0.0/16')],
  serviceCidrs: [],
  apiServerAddresses: [own],
};
const factsOf = (nodeName: 'a' | 'b') => ({
  ...facts,
  nodeName,
  ownAddresses: nodes[nodeName].addresses,
  cluster,
});
const nodePool = (spec = {}, ports = [80, 443], name = 'own') =>
  addressPool(name, { addresses: [own], announce: { node: { ports } }, ...spec });
const lan = addressPool('lan', { addresses: ['192.0.2.0/25'], announce: { l2: {} }, default: false });
const unnamed = (name: string, port: number, spec = {}, metadata = {}) =>
  virtualService(name, { addresses: undefined, ports: [{ port }], ...spec }, metadata);
const app = podServer('app', 'web');
const pods = [endpoint('10.244.1.5', { nodeName: 'a' }), endpoint('10.244.2.5', { nodeName: 'b' })];
const input = (more = {}) => ({
  facts: factsOf('a'),
  addressPools: [nodePool()],
  virtualServices: [unnamed('web', 80)],
  realServers: [app],
  realServerSlices: [slice(app, pods)],
  ...more,
});
const key = `TCP ${own}:80`;
const serversOf = (state, service = key) => [...state.services.get(service).realServers.keys()];

describe("a node's own address", () => {
  it('is shared by port, and the holder keeps a port', () => {
    const director = new ModelDirector().read(input());
    director.pass();
    const virtualServices = [unnamed('early', 80), unnamed('tls', 443), unnamed('web', 80)];
    director.read(input({ virtualServices })).pass();
    assert.deepEqual([...director.host.table.keys()], [key, `TCP ${own}:443`]);
    assert.deepEqual(errorsOf(director.desired), ['Conflicted early spec.ports.0.port']);
  });

  it('is shared between namespaces only with shareAddressesWith', () => {
    const virtualServices = [unnamed('web', 80), unnamed('tls', 443, {}, { namespace: 'team' })];
    assert.match(errorsOf(desire(input({ virtualServices }))).join(), /^AddressTaken tls/);
    const addressPools = [nodePool({ shareAddressesWith: ['default', 'team'] })];
    assert.deepEqual(errorsOf(desire(input({ virtualServices, addressPools }))), []);
  });

  it('comes after another default pool', () => {
    const vips = addressPool('vips', { addresses: ['192.0.2.70'] });
    const { services } = desire(input({ addressPools: [nodePool(), vips] }));
    assert.deepEqual([...services.keys()], ['TCP 192.0.2.70:80']);
  });

  for (const node of ['a', 'b'] as const)
    it(`is neither bound nor released on node ${node}, even if another pool contains it`, () => {
      const director = new ModelDirector();
      const plans = [[nodePool(), lan], [lan], []].flatMap((addressPools) =>
        summarize(director.read(input({ facts: factsOf(node), addressPools })).pass()),
      );
      assert.deepEqual(
        plans.filter((line) => /^(bind|release) 192\.0\.2\.1 /.test(line)),
        [],
      );
      assert.equal(
        plans.some((line) => line.startsWith(`add ${key}`)),
        node === 'a',
      );
    });

  it('keeps serving IPv4 while the IPv6 address is missing on the host', () => {
    const both = [own, '2001:db8::1'];
    const dual = { ...factsOf('a'), cluster: { ...cluster, nodes: { a: { addresses: both } } } };
    const virtualServices = [unnamed('web', 80, { addresses: both.map((ip) => ({ ip })) })];
    const state = desire(
      input({ facts: dual, addressPools: [nodePool({ addresses: both })], virtualServices }),
    );
    assert.deepEqual([serversOf(state).length, errorsOf(state)], [2, []]);
    assert.ok(
      state.rejections.some(({ message }) => message.startsWith('2001:db8::1 is on no interface of a')),
    );
  });

  it('is served by a drained director', () => {
    const { realServers } = quiesceDirector(desire(input())).services.get(key);
    assert.deepEqual(
      [...realServers.values()].map(({ config }) => config.weight),
      [100, 100],
    );
  });

  for (const [what, addressPools] of [
    ['its port leaves the pool', [nodePool({}, [443])]],
    ['the pool is deleted', []],
    ['only an ordinary pool still contains it', [lan]],
  ] as const)
    it(`returns to the host at once when ${what}`, () => {
      const director = new ModelDirector().read(input());
      director.pass();
      director.host.connect(key, '10.244.1.5:80', busy);
      director.read(input({ addressPools })).pass();
      director.pass();
      assert.ok(!director.host.table.has(key));
    });

  it('drains the servers of a deleted service as usual', () => {
    const director = new ModelDirector().read(input());
    director.pass();
    director.host.connect(key, '10.244.1.5:80', busy);
    director.read(input({ virtualServices: [] })).pass();
    assert.deepEqual(director.host.weights(key), { '10.244.1.5:80': 0, '10.244.2.5:80': 0 });
  });
});

describe("a service on a node's address is rejected", () => {
  const web = (spec, port = 80) => ({ virtualServices: [unnamed('web', port, spec)] });
  const named = { addresses: [{ ip: own }] };
  for (const [what, more, expected] of [
    ['on another port', web({}, 8080), /^PortNotInPool AddressPool own does not allow port 8080/],
    [
      'on port 22, although an ordinary pool has the address',
      { ...web(named, 22), addressPools: [nodePool(), lan] },
      /^PortNotInPool/,
    ],
    [
      'on a port of a pool for others',
      { ...web({}, 81), addressPools: [nodePool(), nodePool({ namespaces: ['team'] }, [81], 'team')] },
      /^PortNotInPool/,
    ],
    [
      'in a namespace that only an ordinary pool admits',
      { ...web(named), addressPools: [nodePool({ namespaces: ['team'] }), lan] },
      /^NamespaceNotAdmitted/,
    ],
    ['without such a pool', { ...web(named), addressPools: [lan] }, /^AddressOf(Node|Host|Director)/],
    [
      'with a range of ports',
      web({ portGrouping: 'Together', ports: [{ port: 80, endPort: 443 }] }),
      /^NotOnNodeAddress/,
    ],
    ['with DR', web({ forwarding: { method: 'DR' } }), /^NotOnNodeAddress DR cannot/],
    ['with TUN', web({ forwarding: { method: 'TUN' } }), /^NotOnNodeAddress TUN cannot/],
    ['with source ranges', web({ sourceRanges: ['198.51.100.0/24'] }), /^NotOnNodeAddress A source range/],
    [
      'if no Node has the address',
      { addressPools: [nodePool({ addresses: ['192.0.2.9'] })] },
      /^AddressNotOfNode .* no Node/,
    ],
    [
      'behind NAT',
      { addressPools: [nodePool({ addresses: [behindNat] })] },
      /^AddressNotOfNode .* no interface of a/,
    ],
    [
      'without a cluster',
      { facts: { ...facts, ownAddresses: [own] }, realServers: [], realServerSlices: undefined },
      /^AddressNotOfNode/,
    ],
  ] as const)
    it(what, () => {
      const { services, rejections } = desire(input(more));
      const [first] = rejections.filter(({ object }) => object.kind === 'VirtualService');
      assert.match(`${first?.reason} ${first?.message}`, expected);
      assert.equal(services.size, 0);
    });
});

describe("the servers of a service on a node's address", () => {
  it('are the pods of that node without SNAT, and then only pods get SNAT', () => {
    const virtualServices = [unnamed('web', 80, { forwarding: { method: 'NAT', sourceNAT: false } })];
    const state = desire(input({ virtualServices }));
    assert.deepEqual([serversOf(state), state.rejections], [['10.244.1.5:80'], []]);
    const { sourceNat, podSourceNat } = state.packetRules;
    assert.deepEqual(
      [sourceNat, podSourceNat.flatMap(({ sourceRanges }) => sourceRanges.map(formatCidr))],
      [[], ['10.244.0.0/16']],
    );
  });

  it('cannot have a method of their own', () => {
    const direct = realServer('direct', 'web', ['10.0.0.5'], { forwarding: { method: 'DR' } });
    const state = desire(
      input({
        realServers: [direct],
        realServerSlices: [slice(direct, [{ address: '10.0.0.5', phase: 'Serving' }])],
      }),
    );
    assert.deepEqual(
      [serversOf(state), state.rejections.map(({ reason }) => reason)[0]],
      [[], 'NotOnNodeAddress'],
    );
  });
});

describe("a hostNetwork pod on a node's address", () => {
  const host = podServer('host', 'vip');
  const state = (protocol: string, port: number) =>
    desire(
      input({
        addressPools: [nodePool(), lan],
        virtualServices: [unnamed('web', 80), virtualService('vip', { ports: [{ protocol, port }] })],
        realServers: [app, host],
        realServerSlices: [slice(app, pods), slice(host, [endpoint(own, { nodeName: 'a' })])],
      }),
    );
  for (const [protocol, port, isServer] of [
    ['TCP', 8080, true],
    ['TCP', 443, true],
    ['UDP', 80, true],
    ['TCP', 80, false],
  ] as const)
    it(`is ${isServer ? 'a server' : 'a loop'} on ${protocol} port ${port}`, () => {
      assert.deepEqual(
        serversOf(state(protocol, port), `${protocol} 192.0.2.10:${port}`),
        isServer ? [`${own}:${port}`] : [],
      );
    });
});
