import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  findDenyingChains,
  findStateRules,
  needsTrackedSync,
} from '../../../../src/kernel/host-network/firewall/host-firewall.ts';
import { parseForeignTables } from '../../../../src/kernel/host-network/firewall/foreign-tables.ts';

const parse = (text: string) => parseForeignTables(text, (chain) => chain.startsWith('LVS-'));

const scenarios: readonly { scenario: string; filter: string; denying: readonly string[] }[] = [
  { scenario: 'no rule', filter: ':INPUT ACCEPT [0:0]\n:FORWARD ACCEPT [0:0]', denying: [] },
  { scenario: 'a policy', filter: ':INPUT ACCEPT [0:0]\n:FORWARD DROP [0:0]', denying: ['FORWARD'] },
  {
    scenario: 'a rule',
    filter: ':INPUT ACCEPT [0:0]\n-A INPUT -s 10.0.0.1/32 -j REJECT',
    denying: ['INPUT'],
  },
  {
    scenario: 'a chain behind a chain',
    filter: ':OUTPUT ACCEPT [0:0]\n-A OUTPUT -j A\n-A A -g B\n-A B -j A\n[1:60] -A B -j DROP',
    denying: ['OUTPUT'],
  },
  { scenario: 'a chain that no packet reaches', filter: ':A - [0:0]\n-A A -j DROP', denying: [] },
  {
    scenario: 'a comment that reads like one',
    filter: '-A INPUT -m comment --comment "to -j DROP" -j ACCEPT',
    denying: [],
  },
  { scenario: 'rules of ours', filter: '-A INPUT -j LVS-GUARD\n-A LVS-GUARD -j REJECT', denying: [] },
];

test('host firewall: an address that others translate is one that they take', () => {
  const text = (rule: string): string =>
    `*nat\n:PREROUTING ACCEPT [0:0]\n-A PREROUTING -j KUBE-SERVICES\n-A KUBE-SERVICES ${rule}\nCOMMIT\n` +
    `*filter\n:KUBE-SERVICES - [0:0]\n-A FORWARD -j KUBE-SERVICES\nCOMMIT\n`;
  assert.deepEqual(findDenyingChains(parse(text('-p tcp -j DNAT --to-destination 10.0.0.1:80'))), [
    'PREROUTING',
  ]);
  assert.deepEqual(findDenyingChains(parse(text('-p tcp -j RETURN'))), []);
});

for (const { scenario, filter, denying } of scenarios) {
  test(`host firewall: ${scenario}`, () => {
    const text = `*nat\n:INPUT DROP [0:0]\nCOMMIT\n*filter\n${filter}\nCOMMIT\n`;
    assert.deepEqual(findDenyingChains(parse(text)), denying);
  });
}

const isNew = '-m conntrack --ctstate NEW';
const peer = `-s 192.0.2.2/32 ${isNew} -j ACCEPT`;

for (const [scenario, isNeeded, filter] of [
  [
    'a last rule with a comment',
    true,
    `-A INPUT ${peer}\n-A INPUT -m comment --comment "999 drop all" -j DROP`,
  ],
  [
    'a chain that logs and drops',
    true,
    `-A INPUT ${peer}\n-A INPUT ! -i lo -j END\n-A END -j LOG\n-A END -j DROP`,
  ],
  [
    'a chain with all rules',
    true,
    '-A OUTPUT -j FW\n-A FW -m state --state NEW,ESTABLISHED -j ACCEPT\n-A FW -j REJECT',
  ],
  [
    'a chain for new UDP flows',
    true,
    `-A INPUT -p udp ${isNew} -j UDP\n-A INPUT -p udp -j REJECT\n-A UDP -p udp -m udp --dport 8847:8848 -j ACCEPT`,
  ],
  ["a denial of the host's address", true, `-A INPUT ${peer}\n-A INPUT -d 192.0.2.1/32 -j DROP`],
  ['a denial of UNTRACKED', true, '-A INPUT -m conntrack --ctstate INVALID,UNTRACKED -j DROP'],
  ['a denial of all other states', true, '-A OUTPUT -m state ! --state NEW,ESTABLISHED -j REJECT'],
  ['a chain that NEW packets leave', true, `-A INPUT -j FW\n-A FW ${isNew} -j RETURN\n-A FW -j DROP`],
  [
    'a match of the connection',
    true,
    '-A INPUT -m conntrack --ctorigsrc 192.0.2.2 -j ACCEPT\n-A INPUT -i eth0 -j DROP',
  ],
  ['a denial in mangle', true, 'COMMIT\n*mangle\n-A PREROUTING -m conntrack --ctstate UNTRACKED -j DROP'],
  ['a denial of NEW', false, `-A INPUT ${peer}\n-A INPUT ${isNew} -j DROP`],
  [
    'a state for DNS only',
    false,
    `-A INPUT -p udp -m udp --dport 53 ${isNew} -j ACCEPT\n-A INPUT -i eth0 -j DROP`,
  ],
  ['a policy', false, `:INPUT DROP [0:0]\n-A INPUT ${peer}`],
  ['a plain last rule', false, `-A INPUT ${peer}\n-A INPUT -j REJECT --reject-with icmp-host-prohibited`],
  [
    'a rule that accepts UNTRACKED too',
    false,
    `-A INPUT ${isNew},UNTRACKED -j ACCEPT\n-A INPUT -i eth0 -j DROP`,
  ],
  ['a state for TCP only', false, `-A INPUT -p tcp ${isNew} -j ACCEPT\n-A INPUT -i eth0 -j DROP`],
  ['our own denial', false, `-A INPUT -j LVS-GUARD\n-A INPUT ${peer}\n-A LVS-GUARD -j DROP`],
  [
    'kube-proxy and Calico',
    false,
    `-A INPUT ${isNew} -j KUBE-EXTERNAL-SERVICES\n-A INPUT -i cali+ -g cali\n-A cali -j DROP`,
  ],
] as const)
  test(`sync ${isNeeded ? 'needs' : 'does not need'} conntrack with ${scenario}`, () => {
    assert.equal(needsTrackedSync(parse(`*filter\n${filter}\nCOMMIT\n`)), isNeeded);
  });

const dropInvalid = '-m conntrack --ctstate INVALID -j DROP';

for (const [table, rules, found] of [
  ['filter', '-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT', []],
  ['filter', '-A INPUT -j bans\n-A bans -s 192.0.2.9/32 -m state --state NEW -j DROP', ['TestsNew']],
  ['filter', '-A INPUT -m conntrack --ctstate ESTABLISHED,UNTRACKED -j ACCEPT', ['TestsNew']],
  ['filter', '-A INPUT -m connlimit --connlimit-above 9 -j DROP', ['TestsNew']],
  ['filter', '-A INPUT -m conntrack --ctstate NEW -j KUBE-PROXY-FIREWALL', []],
  ['filter', '-A INPUT -m conntrack --ctstate NEW -j LVS-KEEP', []],
  ['filter', `-A INPUT ${dropInvalid}`, []],
  ['filter', `-A INPUT -j LVS-GUARD\n-A INPUT ${dropInvalid}`, []],
  [
    'filter',
    `-A FORWARD -j KUBE-FORWARD\n-A FORWARD -j LVS-ANSWER\n-A KUBE-FORWARD ${dropInvalid}`,
    ['DropsInvalid'],
  ],
  ['mangle', `-A PREROUTING ${dropInvalid}`, ['DropsInvalid']],
  ['mangle', '-A PREROUTING -j CONNMARK --save-mark', ['TestsNew']],
] as const)
  test(`the states that matter to ${table} ${rules.replaceAll('\n', ' ')}`, () => {
    assert.deepEqual(findStateRules(parse(`*${table}\n${rules}\nCOMMIT\n`)), found);
  });
