import assert from 'node:assert/strict';
import { it } from 'node:test';
import { importText } from './import-text.ts';

const server = (ip: string): string => `real_server ${ip} 53 {
    notify_down "/etc/lb/tell.sh ${ip} 'is down'" mail adm
    MISC_CHECK {
      misc_path "/usr/bin/dig @${ip} -p 53 example.org"
      misc_timeout 8
      misc_dynamic
    }
  }`;

const conf = String.raw`global_defs {
  script_user lb
}
vrrp_script chk_Proxy {
  script "killall -0 haproxy"
  interval 2
  weight -20
  fall 3
  user root
}
vrrp_instance VI_1 {
  priority 150
  virtual_ipaddress { 192.0.2.10/24 }
  track_script { chk_Proxy }
  notify_master "/bin/sh -c 'echo \"up\" > /run/state'"
  notify /etc/lb/any.sh
}
virtual_server 192.0.2.10 53 {
  delay_loop 3
  protocol UDP
  quorum_down /etc/lb/none.sh
  ${server('198.51.100.1')}
  ${server('198.51.100.11')}
}
`;

it('import keepalived carries checks, hooks and tracked scripts over', async () => {
  const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2'];
  const { code, stderr, documents, specs } = await importText('keepalived', conf, { flags });
  assert.equal(code, 0, stderr);
  assert.match(stderr, /systemd drop-in: .*'CapabilityBoundingSet=~'/);
  const { scripts, hooks, trackedScripts } = documents[0] ?? assert.fail();
  assert.deepEqual(scripts, [
    { name: 'dig', command: ['/usr/bin/dig', '@$(LVS_RIP)', '-p', '53', 'example.org'], user: 'lb' },
    { name: 'none', command: ['/etc/lb/none.sh'], user: 'lb' },
    { name: 'tell', command: ['/etc/lb/tell.sh', '$(LVS_RIP)', 'is down'], user: 'mail', group: 'adm' },
    { name: 'sh', command: ['/bin/sh', '-c', 'echo "up" > /run/state'], user: 'lb' },
    { name: 'any', command: ['/etc/lb/any.sh', 'INSTANCE', 'VI_1', '$(LVS_STATE)', '150'], user: 'lb' },
    { name: 'chk-proxy', command: ['killall', '-0', 'haproxy'], user: 'root' },
  ]);
  const service = { vip: '192.0.2.10', port: 53, protocol: 'UDP' };
  assert.partialDeepStrictEqual(hooks, [
    { script: 'none', events: ['QuorumDown'], ...service },
    { script: 'tell', events: ['ServerDown'], ...service, rip: '198.51.100.1' },
    { script: 'tell', events: ['ServerDown'], ...service, rip: '198.51.100.11' },
    { script: 'sh', events: ['Master'] },
    { script: 'any', events: ['Master', 'Backup', 'Fault', 'Stop'] },
  ]);
  assert.deepEqual(trackedScripts, [
    { script: 'chk-proxy', weight: -20, intervalSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 },
  ]);
  assert.partialDeepStrictEqual(specs('VirtualService')[0]?.['healthCheck'], {
    script: { name: 'dig', dynamicWeight: true },
    intervalSeconds: 3,
    timeoutSeconds: 8,
    failureThreshold: 1,
  });
  assert.equal(specs('RealServer').length, 1);
});

it('the hook of a gateway instance follows the VIP of its sync group', async () => {
  const gateway = `vrrp_sync_group both { group { VI_1 VI_2 } }
vrrp_instance VI_2 {
  virtual_ipaddress { 198.51.100.254/24 }
  notify_backup "/usr/bin/pkill -a -F /etc/secrets/pid"
}`;
  const { documents } = await importText('keepalived', conf + gateway);
  assert.partialDeepStrictEqual(documents[0]?.['hooks'], [{ script: 'pkill', vip: '192.0.2.10' }]);
});

it('an import for a cluster has no script, and counts each as a difference', async () => {
  const { stdout, stderr } = await importText('keepalived', conf, { flags: ['--to', 'cluster'] });
  assert.doesNotMatch(stdout, /^[^#]*script/m);
  assert.equal(stderr.match(/not imported: .* in a cluster run no scripts/g)?.length, 8);
});

for (const words of [
  '-phunter2',
  '-p hunter2',
  '--password=hunter2',
  '-u me:hunter2',
  'https://me:hunter2@a.example/',
])
  it(`a command with ${words} is not copied`, async () => {
    const { stdout, stderr } = await importText('keepalived', conf.replaceAll('example.org', words));
    assert.match(stderr, /not imported: MISC_CHECK .* password/);
    assert.doesNotMatch(stdout + stderr, /hunter2/);
  });

it('import ldirectord carries checkcommand and fallbackcommand over', async () => {
  const lines = [
    'real=10.0.0.5:81 masq',
    'checktype=external',
    'checkcommand=/bin/ask',
    'fallbackcommand="/bin/say -v"',
  ];
  const text = ['virtual=192.0.2.10:80', ...lines].join('\n\t');
  const { documents, specs } = await importText('ldirectord', text, { flags: ['--strict'] });
  assert.partialDeepStrictEqual(documents[0], {
    scripts: [
      { name: 'say', command: ['/bin/say', '-v', 'start', '192.0.2.10:80', 'tcp'] },
      { command: ['/bin/say', '-v', 'stop', '192.0.2.10:80', 'tcp'] },
      { name: 'ask', command: ['/bin/ask', '192.0.2.10', '80', '$(LVS_RIP)', '81'], user: 'root' },
    ],
    hooks: [{ script: 'say', events: ['QuorumDown'], vip: '192.0.2.10', port: 80 }, { events: ['QuorumUp'] }],
  });
  assert.partialDeepStrictEqual(specs('VirtualService')[0], { healthCheck: { script: { name: 'ask' } } });
});

it('the scripts of an instance do not act on other instances', async () => {
  const scripts = 'notify_master /bin/true\n track_script { chk }';
  const { documents, stderr } = await importText(
    'keepalived',
    `vrrp_script chk {\n script /bin/false\n}
vrrp_instance a {\n virtual_ipaddress { 192.0.2.10 }\n}
vrrp_instance b {\n virtual_ipaddress_excluded { 192.0.2.11 }\n ${scripts}\n}
vrrp_instance c {\n ${scripts}\n}\n`,
  );
  for (const field of ['hooks', 'trackedScripts'])
    assert.deepEqual(
      (documents[0]?.[field] as { vip?: string }[] | undefined)?.map(({ vip }) => vip),
      ['192.0.2.11'],
    );
  assert.match(stderr, /^input:13: not imported: The scripts of "c"/m);
});

it('a threshold above the maximum becomes the maximum', async () => {
  const { documents, stderr } = await importText('keepalived', conf.replace('fall 3', 'fall 200'));
  assert.partialDeepStrictEqual(documents[0]?.['trackedScripts'], [{ failureThreshold: 100 }]);
  assert.match(stderr, /changed: fall is 100 instead of 200/);
});

it('import prints no mark that reorders text, and keeps it in the value', async () => {
  const { documents, stdout } = await importText('keepalived', conf.replace('any.sh', 'a\u202eb\u2066c'));
  assert.doesNotMatch(stdout, /\p{Bidi_Control}/u);
  assert.match(JSON.stringify(documents), /a\u202eb\u2066c/);
});

const importTracking = async (definitions: string, lines: string) => {
  const text = `${definitions}\nvrrp_instance one {\n interface eth0\n virtual_ipaddress { 192.0.2.10 }\n ${lines}\n}`;
  const flags = ['--strict', '--directors', '192.0.2.1,192.0.2.2'];
  const { documents, stderr } = await importText('keepalived', text, { flags });
  return documents[0] ?? assert.fail(stderr);
};
const script = (lines: string): string => `vrrp_script chk {\n script /bin/true\n ${lines}\n}`;
const group = (lines = ''): string => `\nvrrp_sync_group g {\n group { one }\n ${lines}\n}`;

for (const [definitions, lines, expected] of [
  [script(''), 'track_script { chk }', [[0, undefined]]],
  [script('weight 2'), 'track_script { chk weight -30 }', [[-30, undefined]]],
  [script('weight 20 reverse'), 'track_script { chk }', [[-20, true]]],
  [script('weight 2'), 'priority 255\n track_script { chk }', undefined],
  [script('weight 2') + group(), 'track_script { chk }', undefined],
  [script('weight 2') + group('sync_group_tracking_weight'), 'track_script { chk }', [[2, undefined]]],
  ['vrrp_track_process p {\n process haproxy\n weight 10\n}', 'track_process { p }', [[10, undefined]]],
  ['', 'track_interface {\n eth0\n eth1 weight -5\n}', [[-5, undefined]]],
] as const)
  it(`tracks ${JSON.stringify(definitions + lines)}`, async () => {
    const tracked = (await importTracking(definitions, lines))['trackedScripts'] as
      Record<string, unknown>[] | undefined;
    assert.deepEqual(
      tracked?.map(({ weight, reverse }) => [weight, reverse]),
      expected,
    );
  });

it('routes, rules and prefix lengths are declared, with the priorities that keepalived gives', async () => {
  const rules = [
    'from 192.0.2.0/24 table 2',
    'to 2001:db8::/32 table 2',
    'inet6 fwmark 1 table 3 priority 7',
    'iif eth1 table 4',
  ];
  const { scripts, virtualRouting } = await importTracking(
    '',
    `virtual_routes { 0.0.0.0/0 gw 192.0.2.254 }\n virtual_rules {\n${rules.join('\n')}\n}
     virtual_ipaddress_excluded {\n 203.0.113.10/24\n 203.0.113.11/32\n 10.0.0.1/8 noprefixroute\n}`,
  );
  assert.equal(scripts, undefined);
  assert.deepEqual(virtualRouting, [
    {
      vip: '192.0.2.10',
      routes: ['0.0.0.0/0 via 192.0.2.254'],
      rules: [
        `${rules[0]} priority 16384`,
        `${rules[1]} priority 16384`,
        rules[2],
        `${rules[3]} priority 16383`,
      ],
    },
    { vip: '203.0.113.10', prefixLength: 24 },
  ]);
});

it('init_fail is carried over', async () => {
  const { trackedScripts } = await importTracking(script('init_fail'), 'track_script { chk }');
  assert.partialDeepStrictEqual(trackedScripts, [{ initiallyFailed: true }]);
});

it('the replacement for a hook that stops keepalived is imported without a difference', async () => {
  const hook = 'notify_backup "/bin/systemctl stop keepalived"';
  const message = await importTracking('', hook).catch(String);
  const [, command, definition = '', tracking] =
    /with "(.*?)"\. Add '(.*?)' .* '(.*?)'/.exec(message as string) ?? [];
  assert.partialDeepStrictEqual(
    await importTracking(definition, `notify_backup "${command}"\n ${tracking}`),
    {
      hooks: [{ script: 'touch' }],
      trackedScripts: [{ script: 'resigned', weight: 0 }],
    },
  );
});

for (const [globals, lines] of [
  ['vrrp_startup_delay 30', ''],
  ['', 'down_timer_adverts 10'],
  ['umask 077', 'notify /bin/true'],
  ['', 'dont_track_primary\n virtual_ipaddress_excluded { 10.0.0.1 dev eth1 }'],
  ['', 'virtual_ipaddress_excluded { 10.0.0.1 peer 10.0.0.2 }'],
] as const)
  it(`counts ${JSON.stringify(globals + lines)}`, () =>
    assert.rejects(importTracking(`global_defs { ${globals} }`, lines), /found 1 difference/));
