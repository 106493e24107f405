/** Hosts on which programs use both backends of iptables. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasStatus } from '../kernel/director-eyes.ts';
import { firewallOf, layOutDirector } from './iptables-rig.ts';

const vpnOf = (command: string) =>
  [`-N vpn`, '-A vpn -s 100.64.0.0/10 ! -i tun0 -j DROP', '-A INPUT -j vpn']
    .map((rule) => `${command} ${rule}`)
    .join('\n');
const dnatOf = (command: string) =>
  `${command} -t nat -A PREROUTING -m addrtype --dst-type LOCAL -p tcp --dport 80 -j DNAT --to-destination 198.51.100.99`;
const hintOf = (command: string) => `${command} -t mangle -N KUBE-IPTABLES-HINT`;

for (const [name, backend, ...rules] of [
  ['a firewall in nft and a VPN in legacy', 'nft', firewallOf('iptables-nft'), vpnOf('iptables-legacy')],
  ['a firewall in legacy and a VPN in nft', 'legacy', firewallOf('iptables-legacy'), vpnOf('iptables-nft')],
  ['DNAT in legacy and a VPN in nft', 'legacy', dnatOf('iptables-legacy'), vpnOf('iptables-nft')],
  [
    'DNAT beside a native rule in nft, and a VPN in legacy',
    'nft',
    dnatOf('iptables-nft'),
    'nft add rule ip nat PREROUTING ct state new tcp dport 2222 counter',
    vpnOf('iptables-legacy'),
  ],
  [
    'a closed FORWARD in nft and DNAT in legacy',
    'nft',
    'iptables-nft -A FORWARD -j REJECT',
    dnatOf('iptables-legacy').replace('80', '8080'),
  ],
  ['DNAT in nft and a VPN in legacy', 'nft', dnatOf('iptables-nft'), vpnOf('iptables-legacy')],
  [
    "the kubelet's hint in legacy and a VPN in nft",
    'legacy',
    hintOf('iptables-legacy'),
    vpnOf('iptables-nft'),
  ],
])
  test(`with ${name}, the director uses ${backend}`, async (context) => {
    const { director, run, ask, listProblems } = await layOutDirector(context);
    await run(rules.join('\n'));
    await director.start();
    await director.waitUntil('a status', () => hasStatus(director));
    const [usual, , outside] = await ask();
    const problems = listProblems().filter(
      ({ reason }) => reason !== 'TableUnreadable' || !name.includes('native'),
    );
    assert.deepEqual([usual, outside, problems], [true, false, []]);
    assert.match(await run(`iptables-${backend}-save`), /LVS-GUARD/);
  });

test('a firewall that comes up in the other backend is reported, and the advice works', async (context) => {
  const { director, run, ask, listProblems, askDoctor } = await layOutDirector(context);
  await run(vpnOf('iptables-legacy'));
  await director.start();
  await run(firewallOf('iptables-nft'));
  assert.deepEqual(await ask(), [false, false, false]);
  await director.waitUntil('a warning', () => listProblems().length === 2, { timeoutMs: 60_000 });
  const [{ reason, message }] = listProblems();
  assert.equal(reason, 'FirewallClosed');
  assert.match(message, /iptables-nft firewall.*"netfilter: Nft"/);
  assert.match(await askDoctor(), /iptables-nft firewall.*"netfilter: Nft"/);

  await director.stop();
  await director.start();
  assert.match(await run('iptables-legacy-save'), /LVS-GUARD/, 'our rules stay where they are');
  await director.waitUntil('the warning of the next process', () => listProblems().length === 2);
  for (const one of listProblems()) await run(/iptables-nft -[AI] [^"]+/.exec(one.message)[0]);
  assert.deepEqual(await ask(), [true, false, false]);
  await director.waitUntil('the warnings end', () => listProblems().length === 0, { timeoutMs: 60_000 });
});

test('a firewall that was written with nft is reported while the director uses legacy', async (context) => {
  const { director, run, listProblems } = await layOutDirector(context);
  await run(firewallOf('iptables-legacy'));
  await run('iptables-nft -P INPUT DROP; nft add rule ip filter INPUT ct state established,related accept');
  await director.start();
  await director.waitUntil('a warning', () => listProblems().length > 0, { timeoutMs: 20_000 });
  assert.match(listProblems()[0].message, /iptables-nft firewall's rule "-P INPUT DROP" closes/);
});
