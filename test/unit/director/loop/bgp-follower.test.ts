import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { defaultDirectorConfiguration, defaultFailover } from '#api';
import { BirdProcess, isCutOffFromRouters } from '#bgp';
import { toProtocolName } from '../../../../src/redundancy/bgp/sessions.ts';
import { BgpFollower } from '../../../../src/director/loop/bgp-follower.ts';
import { vipAddressProtocol } from '#host-network';
import { readText } from '#runtime';
import { bgpPeer } from '../../objects/api/objects.ts';
import { FakeTime } from '../../lib/kube/fake-time.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { addressPool } from '../../balancing/plan/world.ts';
import { toParsed } from '../../../support/parsed.ts';

const peer = (spec = {}, name = 'router') => toParsed(bgpPeer(spec, name));
const routedPool = (routed = {}, addresses = ['203.0.113.0/24']) =>
  addressPool('routed', { addresses, announce: { routed } });
const on = (ip: string, more = {}) => ({ ip, prefixLength: 24, device: 'eth0', ...more });
const inRack = (rack: string) => ({
  nodes: { other: { addresses: ['192.0.2.8'] }, own: { addresses: ['192.0.2.9'] } },
  peers: [
    { ip: '192.0.2.8', labels: { rack: 'other' } },
    { ip: '192.0.2.9', labels: { rack } },
  ],
});

/** No timer fires here, so only `update` can cause a check. @param established the peers that BIRD reaches */
function start(t: TestContext, established: readonly string[] = []) {
  const folder = temporaryFolder();
  t.after(() => folder[Symbol.dispose]());
  const protocols = established.map(
    (name) =>
      `1002-${toProtocolName(name)} BGP --- up 09:30:01.000 Established\n1006-  BGP state: Established\n`,
  );
  const ask = t.mock.method(BirdProcess.prototype, 'sendCommand', (command: string) =>
    Promise.resolve(`${command.includes('protocols') ? protocols.join('') : ''}0000 \n`),
  );
  const time = new FakeTime();
  const failover = { ...defaultFailover(), gatewayAddresses: ['192.0.2.1'] };
  const follower = new BgpFollower(
    {
      stateDirectory: folder.path,
      configuration: { ...defaultDirectorConfiguration(), bird: 'Wait', failover },
      nodeName: 'own',
      secrets: {
        get: () => Promise.resolve({ data: { password: btoa('sesame') } }),
        nameOf: () => 'Secret net/bgp',
      },
      clock: time,
      timers: time,
      logger: new RecordingLogger(),
    },
    () => {},
  );
  const inputs = {
    bgpPeers: [peer()],
    addressPools: [routedPool()],
    vips: [],
    addresses: [on('192.0.2.9')],
    facts: inRack('a'),
    isComplete: true,
  };
  /** As in a reconcile, all that has not changed keeps its identity. */
  return async (change: Partial<typeof inputs> = {}) => {
    const { bgpPeers, addressPools, vips, addresses, facts, isComplete } = Object.assign(inputs, change);
    const host = { addresses, uplinkHistory: { defaultDevices: { IPv4: ['eth1'] } } };
    ask.mock.resetCalls();
    const sourceSnapshot = { resources: { bgpPeers }, cluster: facts && { facts }, isComplete };
    follower.follow({ sourceSnapshot, announcingPools: addressPools, declared: { vips }, host });
    await new Promise(setImmediate);
    const { bgp: state } = follower.follow({
      sourceSnapshot,
      announcingPools: addressPools,
      declared: { vips },
      host,
    });
    return {
      state,
      peers: state?.sessions.map((session) => session.peer),
      isCutOff: isCutOffFromRouters(state),
      file: readText(join(folder.path, 'bird.conf')) ?? '',
      commands: ask.mock.callCount(),
    };
  };
}

describe('BGP follows', () => {
  it('the labels of its own node', async (t) => {
    const update = start(t);
    const bgpPeers = ['a', 'b', 'other'].map((rack) =>
      peer({ nodeSelector: { matchLabels: { rack } } }, rack),
    );
    assert.deepEqual((await update({ bgpPeers })).peers, ['a']);
    assert.deepEqual((await update({ facts: inRack('b') })).peers, ['b']);
    assert.deepEqual((await update({ facts: {} })).peers, []);
  });

  it('the host name without a cluster', async (t) => {
    const matchLabels = { 'kubernetes.io/hostname': hostname().toLowerCase() };
    // Not every host name would pass the parser as a label.
    const named = { ...peer(), spec: { ...peer().spec, nodeSelector: { matchLabels } } };
    assert.deepEqual((await start(t)({ bgpPeers: [named], facts: undefined })).peers, ['router']);
  });

  for (const [what, change, line] of [
    ['a BGPPeer', { bgpPeers: [peer({ asn: 64_999 })] }, /as 64999/],
    [
      'a password',
      { bgpPeers: [peer({ passwordSecretRef: { namespace: 'net', name: 'bgp' } })] },
      /"sesame"/,
    ],
    ['a pool', { addressPools: [routedPool({}, ['198.18.0.0/24'])] }, /198\.18\.0\.0/],
    ['the addresses of the host', { addresses: [on('192.0.2.7')] }, /router id 192\.0\.2\.7;/],
    ['an address that becomes a VIP', { vips: [{ vip: '192.0.2.5' }] }, /router id 192\.0\.2\.9;/],
    [
      'the default route',
      { addresses: [on('10.0.0.1'), on('10.1.0.1', { device: 'eth1' })] },
      /router id 10\.1\.0\.1;/,
    ],
  ] as const)
    it(what, async (t) => {
      const update = start(t);
      assert.doesNotMatch((await update({ addresses: [on('192.0.2.5'), on('192.0.2.9')] })).file, line);
      assert.match((await update(change)).file, line);
    });

  it('the removal of the last peer, once the view is complete', async (t) => {
    const update = start(t, ['router']);
    await update();
    assert.match((await update({ bgpPeers: [], isComplete: false })).file, /protocol bgp/);
    assert.equal((await update({ isComplete: true })).file, '');
  });
});

it('a reconcile without a change sends BIRD no command', async (t) => {
  const update = start(t);
  assert.notEqual((await update()).commands, 0);
  assert.equal((await update()).commands, 0);
});

it('no BGP session starts from an address that moves, or that only this host knows', async (t) => {
  const { state } = await start(t)({
    bgpPeers: [
      peer({ sourceAddress: '0.0.0.0/0' }),
      peer({ address: '2001:db8::1', sourceAddress: '::/0' }, 'six'),
    ],
    vips: [{ vip: '192.0.2.2' }],
    addresses: [
      ...['192.0.2.1', '192.0.2.2', '127.0.0.1', '169.254.77.77', '::1', 'fe80::1'].map((ip) => on(ip)),
      on('192.0.2.3', { protocol: vipAddressProtocol }),
    ],
  });
  assert.deepEqual(
    state?.sessions.map(({ error }) => error?.startsWith('This host has no address')),
    [true, true],
  );
});

describe('a director is cut off from its routers', () => {
  const bgpPeers = [peer(), peer({ address: '192.0.2.253' }, 'second')];
  for (const [when, established, change, isCutOff] of [
    ['while no session is established', [], {}, true],
    [
      'if a pool names a peer and there is none',
      [],
      { bgpPeers: [], addressPools: [addressPool('plain'), routedPool({ peers: ['gone'] })] },
      true,
    ],
    ['unless a session is established', ['router'], {}, false],
    [
      'unless it has a session for other pools',
      ['router'],
      { bgpPeers, addressPools: [routedPool({ peers: ['second'] })] },
      false,
    ],
    ['unless it has nothing to announce', [], { addressPools: [] }, false],
    ['unless it does not use BGP', [], { bgpPeers: [] }, false],
  ] as const)
    it(when, async (t) => assert.equal((await start(t, established)(change)).isCutOff, isCutOff));
});
