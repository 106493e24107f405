/** With the lab's iptables 1.8.9. `npm run test:long` has all combinations, also with the image's 1.8.11. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '../kernel/director-eyes.ts';
import { layOutDirector } from './iptables-rig.ts';
import { testNativeFirewall, testNativeRule } from './native-rules.ts';

testNativeRule("a VPN's chain", 'before the start');
testNativeRule('a state in INPUT', 'during a run', '-i eth0 -j DROP');
testNativeRule('masquerade', 'before the start');
testNativeFirewall();

test('bans and allow-lists hold beside rules that iptables prints wrongly or not at all', async (context) => {
  const { director, run, ask, listProblems } = await layOutDirector(context);
  await director.start();
  const [client, banned, add] = ['192.0.2.200', '192.0.2.203', 'nft add rule ip filter INPUT'];
  const native = `${add} tcp dport 2022 ct state new accept`;
  const [drop, unread] = ['iptables -A INPUT -i eth0 -j DROP', 'TableUnreadable'];
  // The results are whether the usual client and the banned one are served, and the warnings.
  for (const [rules, ...expected] of [
    [
      [`iptables -A INPUT`, `iptables -A INPUT -s ${banned} -j DROP`, 'iptables -A INPUT -j REJECT'],
      true,
      false,
    ],
    [[`${add} 'ip saddr { ${banned}, 192.0.2.9 } drop'`, 'iptables -P INPUT DROP'], true, false, unread],
    [
      [
        `nft 'add chain ip filter wan; add rule ip filter wan ip saddr ${banned} drop'`,
        `${add} 'iifname vmap { eth0 : jump wan }'`,
        'iptables -A INPUT -j REJECT',
      ],
      true,
      false,
      unread,
    ],
    [[`${add} 'ip saddr vmap { ${client} : accept }'`, drop], true, false, 'FirewallRestricts', unread],
    [
      [`${add} 'ip saddr { ${client}, 192.0.2.9 } tcp dport { 70-90, 443 } accept'`, drop],
      true,
      false,
      unread,
    ],
    [[`${add} 'ip saddr { ${client}, 192.0.2.9 } tcp dport { 22, 443 } accept'`, drop], true, true, unread],
    [
      [
        `iptables -A INPUT -s ${client} -j ACCEPT`,
        native,
        'iptables -A INPUT -m comment --comment end -j DROP',
      ],
      true,
      false,
      'FirewallRestricts',
      unread,
    ],
    [
      [`${add} 'ip saddr . tcp dport { ${client} . 80 } accept'`, drop],
      true,
      false,
      'FirewallRestricts',
      unread,
    ],
    [
      [`${add} 'ct state new meta l4proto . th dport { tcp . 22, udp . 53 } accept'`, drop],
      true,
      true,
      unread,
    ],
    [
      [`${add} 'ip saddr ${client} meta l4proto . th dport { tcp . 80 } accept'`, drop],
      true,
      false,
      'FirewallRestricts',
      unread,
    ],
    [[`${add} 'tcp dport 80 jump { ip saddr ${client} accept; }'`, drop], true, false],
    [[`${add} 'ct state vmap { established : accept, invalid : drop }'`, drop], true, true, unread],
    [
      [`${add} 'ip saddr ${client} ct state vmap { new : accept }'`, drop],
      true,
      false,
      'FirewallRestricts',
      unread,
    ],
    // The reader must not take the byte of the option for a port, and fail over its length.
    [
      [`${add} 'tcp dport 22 tcp option maxseg exists accept'`, `${add} 'ip saddr ${banned} drop'`, drop],
      true,
      false,
      unread,
    ],
    [[native, 'iptables -A INPUT -p tcp --syn -j REJECT'], true, true, unread],
    [[native, 'iptables -A INPUT -p tcp --dport 70:90 -j DROP'], false, false, 'FirewallClosed', unread],
  ]) {
    // A stopped process sees no half-written firewall.
    process.kill(director.pid, 'SIGSTOP');
    await run(
      [
        'nft add table ip filter; nft delete table ip filter',
        'iptables -A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT',
        rules.join('\n'),
      ].join('\n'),
    );
    process.kill(director.pid, 'SIGCONT');
    await sleep(5000);
    const countJumps = () => run('nft list chain ip filter INPUT 2>/dev/null | grep -c LVS-');
    const jumps = await countJumps();
    const served = (await ask()).slice(0, 2);
    await sleep(3000);
    const reasons = new Set(listProblems().map(({ reason }) => reason));
    reasons.delete('FirewallNarrowsRanges');
    assert.deepEqual([...served, ...reasons, await countJumps()], [...expected, jumps], rules.join('\n'));
  }
});

test('a native rule changes nothing about the matches that only iptables can print', async (context) => {
  const { director, run, ask, listProblems } = await layOutDirector(context);
  const input = (...rules: string[]) => rules.map((rule) => `iptables -A INPUT ${rule}`).join('\n');
  const rules = input(
    '-m conntrack --ctstate ESTABLISHED -j ACCEPT',
    '-d 224.0.0.0/4 -j ACCEPT',
    '-s 192.0.2.9 -p tcp --dport 22 -j ACCEPT',
    '-i eth0 -m limit --limit 1000/s -j REJECT',
    '-s 192.0.2.204 -j DROP',
  );
  const results: Record<string, unknown> = {};
  const note = async (step: string): Promise<void> => {
    await sleep(3000);
    results[step] = [...(await ask()).slice(0, 2), ...new Set(listProblems().map(({ reason }) => reason))];
  };
  await run(rules);
  await director.start();
  await run('nft insert rule ip filter INPUT tcp dport 2022 ct state new accept');
  await note('during a run');
  await director.stop();
  await director.start();
  await note('after a restart');
  await run('iptables -I INPUT -s 192.0.2.200 -p tcp --dport 80 -j ACCEPT');
  await note('with a later allow-list');
  // The ban is older than the jumps, and follows them once the catch-all has gone.
  await run(
    `nft delete rule ip filter INPUT handle $(nft -a list chain ip filter INPUT | sed -n 's/.*limit.*handle //p')`,
  );
  await note('without the catch-all');
  assert.doesNotMatch(await run('nft list chain ip filter INPUT'), /jump LVS-OPEN-/);
  await director.stop();
  await run(`nft delete table ip filter\n${rules}`);
  await run("nft 'insert rule ip filter INPUT ip saddr { 192.0.2.203, 192.0.2.9 } drop'");
  await director.start();
  await note('beside a set');
  assert.deepEqual(results, {
    'during a run': [true, true, 'TableUnreadable'],
    'after a restart': [true, true, 'TableUnreadable'],
    'with a later allow-list': [true, false, 'TableUnreadable'],
    'without the catch-all': [true, true, 'TableUnreadable'],
    'beside a set': [true, false, 'TableUnreadable'],
  });
});
