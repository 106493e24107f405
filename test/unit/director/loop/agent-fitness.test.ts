/** What the loop tells the election about this director. It runs on the fake kernel, and no keepalived is started. */
import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { describe, it, type TestContext } from 'node:test';
import { defaultDirectorConfiguration, defaultFailover } from '#api';
import { noHealth } from '../../../../src/director/health/director-health.ts';
import { Host } from '../../../../src/director/host/host.ts';
import { DirectorAgent, type DirectorAgentOptions } from '../../../../src/director/loop/agent.ts';
import { FailoverFollower } from '../../../../src/director/loop/failover-follower.ts';
import { LedgerStore } from '../../../../src/director/state/ledger.ts';
import { Failover } from '#failover';
import { KeepalivedProcess } from '../../../../src/redundancy/failover/keepalived/keepalived-process.ts';
import { IpvsClient } from '#ipvs';
import { groupResources } from '#manifests';
import type { DesiredState } from '#plan';
import { FakeKernel } from '../../../fakes/fake-kernel.ts';
import { FakeTime } from '../../lib/kube/fake-time.ts';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { addressPool, serverA, web } from '../../balancing/plan/world.ts';
import { rememberingLink } from '../fake-link.ts';

const ignore = (): void => {};
const objects = [addressPool('routed', { announce: { routed: {} } }), web, serverA];
const resources = groupResources(objects.map((resource) => ({ resource })));
const ownAddress = { ip: '10.0.0.1', prefixLength: 16, device: 'eth0', family: 'IPv4', protocol: 0 };

function start(
  t: TestContext,
  {
    bgp = {},
    scripts,
    ...options
  }: Partial<DirectorAgentOptions> & { bgp?: { state?: object }; scripts?: object } = {},
) {
  // It would have the installed keepalived check the configuration.
  t.mock.method(KeepalivedProcess.prototype, 'ensure', ignore);
  const folder = temporaryFolder();
  const [clock, logger, memory] = [new FakeTime(), new RecordingLogger(), rememberingLink()];
  const client = IpvsClient.open({ libc: new FakeKernel().libc });
  const hostNetwork = {
    ...memory,
    observeAddresses: () => [ownAddress, ...memory.observeAddresses()],
    setVipLifetime: ignore,
  };
  const settings = { ...defaultFailover(), directors: ['10.0.0.1', '10.0.0.2'] };
  const configuration = { ...defaultDirectorConfiguration(), netfilter: 'Off', failover: settings };
  const failover = new Failover({
    configuration: settings,
    keepalived: 'Wait',
    stateDirectory: folder.path,
    hostNetwork,
    syncDaemons: { listSyncDaemons: () => [] },
    clock,
  });
  const reconcile = t.mock.method(failover, 'reconcile');
  const source = {
    view: { resources, isComplete: true },
    ownDirector: {},
    current: () => source.view,
    locate: ignore,
  };
  const published = [];
  const host = new Host({
    client,
    hostNetwork,
    failover,
    configuration,
    logger,
    readTableFingerprint: () => '',
  });
  const agent = new DirectorAgent({
    source,
    host,
    bgp,
    followers: [
      { follow: () => ({ bgp: bgp.state }) },
      new FailoverFollower(failover, { host, scripts, clock, logger }),
    ],
    ledgerStore: new LedgerStore(folder.path),
    lastGood: { saveSoon: ignore },
    statusReporter: {
      update: (result) => published.push(result),
      confirmStatusIsCurrent: ignore,
      flush: ignore,
      recordLedgerWrite: ignore,
    },
    configuration,
    clock,
    logger,
    ...options,
  });
  t.after(() => agent.stop().finally(() => folder[Symbol.dispose]()));
  const { heartbeatFiles } = new KeepalivedProcess(folder.path, clock, 'Wait');
  const pass = async () => {
    await agent.reconcile();
    return {
      /** The files that keepalived's track scripts would accept. */
      heartbeats: ['alive', 'healthy'].filter(
        (name) => statSync(heartbeatFiles[name]).mtimeMs > clock.wallMs(),
      ),
      ability: reconcile.mock.calls.at(-1)?.arguments[0],
      published: published.at(-1),
    };
  };
  /** Leaves the loop idle, so that the next pass has nothing to do. */
  const converge = () => pass().then(pass).then(pass);
  return { source, link: hostNetwork, host, clock, failover, reconcile, pass, converge };
}

describe('a director is fit as routed master', () => {
  it('if it does not use BGP', async (t) => {
    const { heartbeats, ability } = await start(t).pass();
    assert.deepEqual(heartbeats, ['alive', 'healthy']);
    assert.partialDeepStrictEqual(ability, {
      routedVips: ['192.0.2.10'],
      isDrained: false,
    });
  });

  it('only while its routes reach a router', async (t) => {
    const bgp = {};
    const { pass, converge } = start(t, { bgp });
    assert.deepEqual((await converge()).heartbeats, ['alive', 'healthy']);
    bgp.state = { unannounced: [{ name: 'routed' }], sessions: [{ state: 'Active' }] };
    assert.deepEqual((await pass()).heartbeats, ['alive']);
    bgp.state = { unannounced: [], sessions: [{ state: 'Established' }] };
    assert.deepEqual((await pass()).heartbeats, ['alive', 'healthy']);
  });

  it('only while it has a healthy real server', async (t) => {
    const evaluate = (declared: DesiredState) => {
      const services = new Map(
        [...declared.services].map(([key, one]) => [key, { ...one, realServers: new Map() }]),
      );
      return { desired: { ...declared, services }, health: noHealth };
    };
    const { heartbeats, ability } = await start(t, { health: { evaluate } }).converge();
    assert.deepEqual(heartbeats, ['alive']);
    assert.deepEqual(
      ability.services.map(({ hasNoWorkingServer }) => hasNoWorkingServer),
      [false],
    );
  });
});

describe('a director sends no heartbeat', () => {
  it('during maintenance', async (t) => {
    const { source, pass } = start(t);
    await pass();
    source.ownDirector = { maintenance: { drain: true } };
    const { heartbeats, ability } = await pass();
    assert.deepEqual([heartbeats, ability.isDrained, ability.routedVips], [[], true, []]);
  });

  it('while it is cut off from its real servers', async (t) => {
    const health = { ...noHealth, memory: { ...noHealth.memory, isolation: {} } };
    const { pass } = start(t, { health: { evaluate: (desired) => ({ desired, health }) } });
    assert.deepEqual((await pass()).heartbeats, []);
  });

  it('until it has read all objects once', async (t) => {
    const { source, pass } = start(t);
    const seen = [];
    for (const isComplete of [false, false, true, false, false]) {
      source.view = { resources, isComplete };
      seen.push((await pass()).ability.canServe);
    }
    assert.deepEqual(seen, [false, false, true, true, true]);
  });
});

it('a master that restarts with stale objects keeps its VIPs', async (t) => {
  const { source, failover, pass } = start(t);
  t.mock.getter(failover, 'isMaster', () => true);
  source.view = { resources, isComplete: false };
  assert.equal((await pass()).ability.canServe, true);
});

it('tracked scripts reach the election', async (t) => {
  const [failing, weighing] = [[{ script: 'plain' }], [{ script: 'weighted', weight: -60 }]];
  const { ability } = await start(t, {
    scripts: { failingScripts: failing, scriptsAdjustingPriority: weighing },
  }).pass();
  assert.deepEqual([ability.failingScripts, ability.weightedScripts], [failing, weighing]);
});

it('an idle loop publishes a change of the election', async (t) => {
  const { reconcile, converge } = start(t);
  await converge();
  reconcile.mock.mockImplementation(() => ({
    groups: [],
    unreachable: [],
    vipsWithoutHolder: [],
    vipsWithoutEligibleDirector: [],
    heldWithoutAdverts: [],
    hasSplitBrain: true,
  }));
  assert.equal((await converge()).published.failover?.hasSplitBrain, true);
});

it('an idle loop publishes a change of BGP', async (t) => {
  const bgp = {};
  const { pass, converge } = start(t, { bgp });
  await converge();

  bgp.state = { sessions: [] };
  assert.equal((await pass()).published.bgp, bgp.state);
});

it("a service is lost while its servers' link is down, beside another link that is up", async (t) => {
  const { link, converge } = start(t);
  const eth0 = {
    name: 'eth0',
    index: 2,
    mtu: 1500,
    isUp: true,
    hasCarrier: true,
    hadCarrier: true,
    hasArp: true,
    hardwareAddress: new Uint8Array(6),
  };
  link.observeLinks = () => [
    { ...eth0, hasCarrier: false },
    { ...eth0, name: 'eth1', index: 9 },
  ];
  link.observeAddresses = () => [ownAddress, { ...ownAddress, ip: '172.16.0.1', device: 'eth1' }];
  assert.deepEqual(
    (await converge()).ability.services.map(({ hasNoWorkingServer }) => hasNoWorkingServer),
    [true],
  );
});

it('the status gets what the host has found, such as a VIP that another host claims', async (t) => {
  const { host, converge } = start(t);
  const contested = [{ ip: '192.0.2.10', hardwareAddress: '02:00:00:00:00:09', isHeld: true }];
  t.mock.getter(host.conflicts, 'contested', () => contested);
  assert.match(JSON.stringify((await converge()).published.desired.rejections), /02:00:00:00:00:09/);
});

it('health does not take the weights of a maintenance that has just ended for failures', async (t) => {
  const seen = [];
  const evaluate = (desired, table) => {
    seen.push([...(table.get('TCP 192.0.2.10:80')?.realServers.values() ?? [])][0]?.config.weight);
    return { desired, health: noHealth };
  };
  const { source, clock, converge } = start(t, { health: { evaluate } });
  await converge();
  seen.length = 0;
  for (const maintenance of [{ drain: true }, { drain: true }, undefined]) {
    source.ownDirector = { maintenance };
    await converge();
    clock.advance(10_000);
  }
  assert.deepEqual(new Set(seen), new Set([100]));
});
