import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { formatCidr, isInCidr, mergeNetworks, parseCidr } from '#base';
import { isSamePacketRules, readRuleTables, renderRuleTables } from '#host-network/pure';
import { addressPool, desire, errorsOf, facts, ModelDirector, realServer, virtualService } from '../world.ts';

const grant = {
  sourceRanges: ['10.0.0.0/9', '10.128.0.0/9'],
  networks: ['0.0.0.0/0'],
  ports: [{ port: 80, endPort: 89 }, { port: 90 }],
};
const poolsWith = (intercept: object = {}) => [
  addressPool('public'),
  addressPool('caches', {
    addresses: [],
    default: false,
    namespaces: ['default'],
    intercept: { ...grant, ...intercept },
  }),
];
const to = (network: string, pool = 'caches') => ({ addresses: [{ network, pool }] });
const cache = (spec: object = {}, name = 'cache', metadata = {}) =>
  virtualService(
    name,
    { ...to('0.0.0.0/0'), sourceRanges: ['10.0.0.0/8'], forwarding: { method: 'DR' }, ...spec },
    metadata,
  );
const range = (endPort: number) => ({ portGrouping: 'Together', ports: [{ port: 85, endPort }] });
const only = (spec: object) => ({ virtualServices: [cache(spec)] });
const beside = (spec: object) => ({ virtualServices: [cache(to('198.18.0.0/16')), cache(spec, 'rival')] });
const servedBy = (ip: string, spec = {}) => ({ realServers: [realServer('squid', 'cache', [ip], spec)] });
const world = { ...only({}), addressPools: poolsWith() };

describe('a VirtualService with networks', () => {
  for (const [name, input, ...errors] of [
    ['may use adjacent ranges of its pool', only(range(90))],
    ['may have a sorry server', only({ sorryServer: { addresses: ['10.0.0.9'] } })],
    ['needs all its ports allowed', only(range(91)), 'InterceptNotAllowed cache spec.ports.0'],
    [
      'needs its protocol allowed',
      only({ ports: [{ port: 80, protocol: 'UDP' }] }),
      'InterceptNotAllowed cache spec.ports.0',
    ],
    [
      'needs all its clients allowed',
      only({ sourceRanges: ['10.0.0.0/7'] }),
      'InterceptNotAllowed cache spec.sourceRanges.0',
    ],
    [
      'needs all its destinations allowed',
      { addressPools: poolsWith({ networks: ['0.0.0.0/1'] }) },
      'InterceptNotAllowed cache spec.addresses.0.network',
    ],
    [
      'needs its namespace allowed',
      { virtualServices: [cache({}, 'cache', { namespace: 'zoo' })] },
      'InterceptNotAllowed cache spec.addresses.0.pool',
    ],
    [
      'cannot use a pool of VIPs',
      only(to('192.0.2.0/24', 'public')),
      'InterceptNotAllowed cache spec.addresses.0.pool',
    ],
    ['needs its pool', only(to('0.0.0.0/0', 'none')), 'PoolNotFound cache spec.addresses.0.pool'],
    ['needs clients of its family', only(to('::/0')), 'SourceRangeFamilyMismatch cache spec.sourceRanges'],
    [
      'needs iptables',
      { facts: { ...facts, hasPacketRules: false } },
      'NeedsPacketRules cache spec.addresses',
    ],
    [
      'cannot take the traffic of another',
      beside({ sourceRanges: ['10.1.0.0/16'] }),
      'InterceptConflict rival spec.addresses',
    ],
    ['may have other ports than another', beside(range(86))],
    ['may have other destinations than another', beside(to('198.19.0.0/16'))],
    [
      'has no VIP to check',
      only({ healthCheck: { tcp: {}, through: 'virtualService' } }),
      'InterceptMismatch cache spec',
    ],
    [
      'has no NAT sorry server',
      only({ sorryServer: { addresses: ['10.0.0.9'], forwarding: { method: 'NAT' } } }),
      'InterceptMismatch cache spec.sorryServer',
    ],
    [
      'has no NAT server',
      servedBy('10.0.0.5', { forwarding: { method: 'NAT' } }),
      'InterceptMismatch squid spec',
    ],
    ['has no server on the director', servedBy('10.0.0.1'), 'InterceptMismatch squid spec.addresses.0'],
  ] as const)
    it(name, () => assert.deepEqual(errorsOf(desire({ ...world, ...input })), errors));

  it('advises a redirect, not NAT, for a cache on another port', () => {
    const { rejections } = desire({ ...world, ...servedBy('10.0.0.5', { ports: [{ port: 3128 }] }) });
    assert.match(rejections.map(({ message }) => message).join(), /redirect 80 to 3128 on the cache/);
  });

  it('binds nothing, and exempts caches, directors, pools and the cluster', () => {
    const cluster = {
      nodeAddresses: ['10.0.0.3'],
      apiServerAddresses: ['10.0.0.7'],
      podCidrs: [parseCidr('10.244.0.0/16')],
      serviceCidrs: [parseCidr('10.96.0.0/12')],
    };
    const director = new ModelDirector().read({
      ...world,
      ...servedBy('10.0.0.5'),
      facts: { ...facts, cluster },
    });
    const [{ exemptSources, exemptDestinations }] = director.pass().packetRules.interceptions;
    const own = ['10.0.0.1/32', '10.0.0.3/32', '10.0.0.5/32', '10.0.0.7/32', '10.96.0.0/12', '10.244.0.0/16'];
    assert.deepEqual(exemptSources.map(formatCidr), own);
    for (const network of [...own, '192.0.2.0/24'])
      assert.ok(exemptDestinations.map(formatCidr).includes(network), network);
    assert.ok(!exemptDestinations.some((network) => isInCidr('10.0.0.2', network)));
    assert.deepEqual(director.host.addresses, []);
  });

  it('has rules that follow its servers, and that read back as written', () => {
    const director = new ModelDirector();
    for (const [input, action] of [
      [{}, 'Route'],
      [servedBy('10.0.0.5'), 'Serve'],
      [servedBy('10.0.0.5', { weight: 0 }), 'Drain'],
      [only({ whenUnavailable: 'Refuse', ...range(90) }), 'Refuse'],
    ] as const) {
      const { packetRules: rules } = director.read({ ...world, ...input }).pass();
      assert.equal(rules.interceptions?.[0]?.action, action);
      const read = readRuleTables({
        IPv4: renderRuleTables(rules, 'IPv4'),
        IPv6: renderRuleTables(rules, 'IPv6'),
      });
      assert.ok(read !== undefined && isSamePacketRules(read, rules), action);
    }
  });

  it('has its networks merged within each family', () => {
    const given = ['::/1', '10.0.1.0/24', '8000::/1', '10.0.3.0/24', '10.0.2.0/25', '10.0.2.0/24'];
    assert.deepEqual(mergeNetworks(given.map(parseCidr)).map(formatCidr), [
      '10.0.1.0/24',
      '10.0.2.0/23',
      '::/0',
    ]);
  });
});

for (const scheduler of ['lblc', 'lblcr', 'dh', 'rr'])
  it(`${scheduler} gets a warning only if it balances by a single destination`, () => {
    const addresses = [{ ip: '192.0.2.10' }, { ip: '192.0.2.11' }];
    const warns = (service): boolean =>
      desire({ ...world, virtualServices: [service] }).rejections.some(
        ({ reason }) => reason === 'SingleDestination',
      );
    for (const single of [
      virtualService('web', { scheduler }),
      virtualService('web', { scheduler, addresses }),
      cache({ scheduler, ...to('198.18.0.1/32') }),
    ])
      assert.equal(warns(single), scheduler !== 'rr');
    assert.ok(!warns(cache({ scheduler })));
    assert.ok(!warns(virtualService('web', { scheduler, addresses, portGrouping: 'Together' })));
  });
