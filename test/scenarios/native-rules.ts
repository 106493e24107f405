/** Rules that other programs write with nft into the tables of iptables, which then cannot show them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../kernel/director-eyes.ts';
import { firewallOf, layOutDirector } from './iptables-rig.ts';

const mark = 'iifname "tun0" counter meta mark set meta mark & 0xff00ffff | 0x40000';
const hook = (table: string, name: string, type: string, priority: number, more = '') =>
  `add table ip ${table}; add chain ip ${table} ${name} { type ${type} hook ${name.toLowerCase()} priority ${priority}; ${more}}`;

export const nativeRules = {
  "a VPN's chain": `${hook('filter', 'FORWARD', 'filter', 0)}; add chain ip filter vpn; add rule ip filter vpn ${mark}; add rule ip filter FORWARD jump vpn`,
  'a mark in INPUT': `insert rule ip filter INPUT ${mark}`,
  'a state in INPUT': 'insert rule ip filter INPUT ct state established,related counter accept',
  masquerade: `${hook('nat', 'POSTROUTING', 'nat', 100)}; insert rule ip nat POSTROUTING oifname "tun0" masquerade`,
  'a redirection': `${hook('nat', 'PREROUTING', 'nat', -100)}; insert rule ip nat PREROUTING tcp dport 2222 redirect to :22`,
};

export function testNativeRule(
  name: keyof typeof nativeRules,
  when: 'before the start' | 'during a run',
  end = '',
): void {
  test(`${name} ${when}, with ${end || 'the policy'} as the firewall's end`, async (context) => {
    const { director, run, ask, listProblems, askDoctor } = await layOutDirector(context);
    const table = /rule (ip \w+)/.exec(nativeRules[name])[1];
    const addRule = () => run(`nft '${nativeRules[name]}'`);
    const list = async () => (await run('nft -s list ruleset 2>/dev/null')).split('\n');
    const listJumps = async () => (await list()).filter((line) => line.includes('jump LVS-')).toSorted();
    const listForeign = async () =>
      (await list()).filter(
        (line) => /tun0|established|2222|192\.0\.2\.203/.test(line) && !line.includes('LVS-'),
      );
    await run(firewallOf('iptables', end));
    if (when === 'before the start') await addRule();
    await director.start();
    if (when === 'during a run') await addRule();
    await director.waitUntil('a warning', () => listProblems().length > 0);
    await sleep(3000);
    const jumps = await listJumps();
    assert.deepEqual(await ask(), [true, false, false]);
    assert.match(await askDoctor(), new RegExp(`The table "${table}" has a native rule`));

    await director.stop();
    // Release 0.6.0 has added a jump in each second.
    await run(
      'for i in 1 2 3; do iptables -I INPUT -j LVS-GUARD; iptables -t nat -I POSTROUTING -j LVS-SNAT; done',
    );
    await director.start();
    await sleep(5000);
    assert.deepEqual(await ask(), [true, false, false]);
    assert.deepEqual(await listJumps(), jumps);
    const generation = await run('nft -a list ruleset 2>/dev/null | grep -o "handle.*"');
    await sleep(35_000);
    assert.equal(
      await run('nft -a list ruleset 2>/dev/null | grep -o "handle.*"'),
      generation,
      'no rule is written again',
    );
    assert.deepEqual(
      listProblems().map(({ reason, message }) => [reason, message.includes(`"${table}"`)]),
      [['TableUnreadable', true]],
    );

    await director.stop();
    const { code, stdout } = await director.command(['cleanup', '--state-dir', director.stateDirectory]);
    assert.equal(code, 0, stdout);
    assert.deepEqual(
      (await list()).filter((line) => line.includes('LVS-')),
      [],
    );
    assert.ok((await listForeign()).length >= 3, 'the rules of others stay');
  });
}

export function testNativeFirewall(): void {
  test('a firewall that was written with nft stays closed until its owner opens the port', async (context) => {
    const { director, run, ask } = await layOutDirector(context);
    await run(
      `nft '${hook('filter', 'INPUT', 'filter', 0, 'policy drop; ')}; add rule ip filter INPUT ct state established,related accept'`,
    );
    await director.start();
    assert.deepEqual(await ask(), [false, false, false]);
    await run('nft add rule ip filter INPUT tcp dport 80 accept');
    assert.deepEqual(await ask(), [true, true, false]);
  });
}
