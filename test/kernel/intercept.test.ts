import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { destination4, destination6, inBothFamilies } from '../lab/cache-site.ts';
import { LabDirector } from '../lab/director-process.ts';
import { addressPoolObject, realServerObject, toYaml, virtualServiceObject } from '../support/objects.ts';
import { assertEchoes, interceptManifest, InterceptRig, untilServing } from './intercept-rig.ts';
import { until } from '../support/until.ts';
import { layOutNetwork } from '../lab/network.ts';

describe('a VirtualService for networks', () => {
  const vip = '192.0.2.150';
  let rig: InterceptRig;
  let director: LabDirector;
  const shell = (script: string): Promise<string> => director.host.check(['sh', '-ec', script]);
  const change = async (who: string, service?: object, servers?: object): Promise<void> => {
    director.write('cache.yaml', interceptManifest(service, servers));
    await rig.untilResponds(who, director);
  };

  before(async () => {
    rig = await InterceptRig.start(await layOutNetwork());
    const web = [
      addressPoolObject('vips', { addresses: [`${vip}/32`, `${destination4(99)}/32`], namespaces: ['*'] }),
      virtualServiceObject('web', { addresses: [{ ip: vip }] }),
      realServerObject('web', { virtualServiceRef: { name: 'web' }, addresses: [rig.site.origin.rip4] }),
    ];
    director = new LabDirector(rig.site.director, {
      'web.yaml': web.map(toYaml).join('\n---\n'),
      'cache.yaml': interceptManifest(),
    });
    await director.start();
    await untilServing(director, 4);
  });
  after(() => rig.remove());

  it('keeps each destination on one cache, uses both, and shows them the client', async () => {
    const { client } = rig.site;
    for (const [destination, from] of [
      [destination4, client.ip4],
      [destination6, client.ip6],
    ] as const) {
      const questions = Array.from({ length: 7 }, (_, n) => ({ vip: destination(n), port: 80 }));
      const first = await rig.sockets.askMany(client, questions);
      assert.deepEqual(
        new Set(first.map(({ server, seen }) => `${server} ${seen}`)),
        new Set([`server1 ${from}`, `server2 ${from}`]),
      );
      assert.deepEqual(await rig.sockets.askMany(client, questions), first);
    }
  });

  it('leaves other ports, the requests of caches, the director and VIPs alone', async () => {
    const { uplink, inside } = rig.site.director;
    assert.equal(await rig.whoResponds({ port: 81 }), 'origin');
    assert.equal(await rig.whoResponds({ from: rig.site.caches[0] }), 'origin');
    assert.equal(await rig.whoResponds({ from: director.host }), 'origin');
    assert.equal(await rig.whoResponds({ to: [uplink.ip4, uplink.ip6, inside.ip4, inside.ip6] }), 'director');
    assert.equal(await rig.whoResponds({ to: [vip, destination4(99)] }), 'origin');
  });

  it('is in the status, and another process finds nothing to change', async () => {
    const status = await director.status();
    assert.equal(status.code, 0, status.stdout);
    assert.match(status.stdout, /cache .*0\.0\.0\.0\/0/);
    assert.match(status.stdout, /intercepts 0\.0\.0\.0\/0/);
    const details = await director.command(['inspect', 'cache', '--state-dir', director.stateDirectory]);
    assert.match(details.stdout, /Clients +0\.0\.0\.0\/0, ::\/0\nIf down +Route/);
    const plan = await director.command([
      'plan',
      ...director.objectSourceFlags,
      '--state-dir',
      director.stateDirectory,
    ]);
    assert.match(plan.stdout, /no change|nothing/i, await shell('iptables-save; ip6tables-save'));
  });

  it('routes new connections while all caches fail, and cuts none at either change', async () => {
    const cached = await rig.hold();
    await rig.setFailing(true);
    await rig.untilResponds('origin', director);
    await assertEchoes(await rig.hold());
    await assertEchoes(cached);
    const routed = await rig.hold();
    await rig.setFailing(false);
    await untilServing(director, 4);
    assert.equal(await rig.whoResponds(), 'cache');
    await assertEchoes(routed);
  });

  it('refuses instead if it says so', async () => {
    const cached = await rig.hold();
    await change('ECONNREFUSED', { whenUnavailable: 'Refuse' }, { weight: 0 });
    await assertEchoes(cached);
    await change('cache');
  });

  it('keeps its packets from the programs of the director after a flush, and is repaired', async () => {
    // An IPv4 socket could not respond from a foreign address, so datagrams are counted as they reach the host.
    const probe = async () => {
      const count = async () => Number(/^Udp: \d+ (\d+)/m.exec(await shell('cat /proc/net/snmp'))?.[1]);
      const earlier = await count();
      await rig.sockets.ask(rig.site.client, destination4(0), 53, { protocol: 'UDP', timeoutMs: 500 });
      return [(await count()) - earlier, await rig.whoResponds({ to: [destination6(0)] })];
    };
    const pid = director.pid ?? assert.fail();
    process.kill(pid, 'SIGSTOP');
    await shell('ipvsadm -C');
    const guarded = await probe();
    await shell('ip xfrm policy flush');
    const unguarded = await probe();
    await shell('ip rule del table 19544; ip -6 route flush table 19544');
    process.kill(pid, 'SIGCONT');
    assert.deepEqual({ guarded, unguarded }, { guarded: [0, 'timeout'], unguarded: [1, 'director'] });
    await rig.untilResponds('cache', director);
    assert.equal((await shell('ip xfrm policy')).match(/action block/g)?.length, 2);
  });

  it('passes a stateful firewall that masquerades', async () => {
    await inBothFamilies(
      director.host,
      '-A FORWARD -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT',
      '-A FORWARD -i eth0 -m conntrack --ctstate NEW -j ACCEPT',
      '-P FORWARD DROP',
      '-A INPUT -p ipv6-icmp -j ACCEPT',
      '-A INPUT -m conntrack --ctstate INVALID -j DROP',
      '-P INPUT DROP',
      '-t nat -A POSTROUTING -o eth1 -j MASQUERADE',
    );
    await director.waitUntil('the firewall is noticed', async () =>
      (await shell('cat /proc/sys/net/ipv4/vs/conntrack')).startsWith('1'),
    );
    await rig.untilResponds('cache', director);
    const held = await rig.hold();
    assert.deepEqual(
      held.map(({ seen }) => seen),
      [rig.site.client.ip4, rig.site.client.ip6],
    );
    await assertEchoes(held);
  });

  it('keeps its connections when Calico accepts their packets before our rules', async () => {
    const rule = 'PREROUTING -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT';
    await inBothFamilies(director.host, `-t mangle -I ${rule}`);
    await director.waitUntil('the rule is noticed', async () =>
      (await shell('nft list chains ip6')).includes('intercepted'),
    );
    await assertEchoes(await rig.hold());
    await shell('nft list table ip lvs-operator | nft -cf -');

    const [{ socket }] = await rig.hold();
    process.kill(director.pid, 'SIGSTOP');
    await shell('nft flush chain ip lvs-operator intercepted');
    const echo = once(socket, 'data', { signal: AbortSignal.timeout(3000) });
    socket.write('x');
    await assert.rejects(echo, 'negative control').finally(() => process.kill(director.pid, 'SIGCONT'));
    socket.destroy();
    await inBothFamilies(director.host, `-t mangle -D ${rule}`);
  });

  it('carries full packets through a tunnel', async () => {
    for (const cache of rig.site.caches) await cache.prepareForTunnel([]);
    await change('cache', { forwarding: { method: 'TUN' } });
    await director.waitForTable(
      'TUN',
      (lines) => lines.filter((line) => / -i -w [1-9]/.test(line)).length === 4,
      30_000,
    );
    await assertEchoes(await rig.hold());
  });

  it('drains when it is deleted, and leaves nothing behind', async () => {
    const cached = await rig.hold();
    director.write('cache.yaml', interceptManifest().split('\n---\n')[0] ?? '');
    await rig.untilResponds('origin', director);
    const routed = await rig.hold();
    assert.equal(routed[0]?.seen, rig.site.director.inside.ip4);
    await assertEchoes([...cached, ...routed]);
    const traces =
      'ipvsadm -Sn; iptables-save; ip6tables-save; ip rule; ip -6 rule; ip route show table all; ip xfrm policy';
    await until('all is removed', async () => !/^-A -f 16106|0x6000008|19544/m.test(await shell(traces)), {
      timeoutMs: 60_000,
      intervalMs: 3000,
    });
  });
});
