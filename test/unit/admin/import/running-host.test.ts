import assert from 'node:assert/strict';
import { it } from 'node:test';
import { formatImport, formatNotes, importers, changesBehaviour } from '#import';

const conf = (
  head = '192.0.2.10 80',
  lines = '',
): string => `vrrp_instance one { virtual_ipaddress { 192.0.2.10 } }
virtual_server ${head} {
  protocol TCP
  ${lines}
  real_server 198.51.100.1 80 { TCP_CHECK {} }
}`;
const serving = { '/proc/net/ip_vs': 'Prot\nTCP  C000020A:0050 wlc \nFWM  00000007 wlc \n' };

function convert(text: string, host: Record<string, string>, rules: string | undefined) {
  const result = (importers.find(({ name }) => name === 'keepalived') ?? assert.fail()).convert({
    file: { name: 'input', text },
    files: {
      read: (path) =>
        path in host ? { ok: true, text: host[path] ?? '' } : { ok: false, message: 'missing' },
      glob: () => [],
    },
    readIptablesSave: () => rules,
    target: 'files',
    namespace: 'default',
    flags: { directors: '192.0.2.1,192.0.2.2' },
  });
  const notes = [...result.notes, ...result.objects.flatMap((object) => object.notes)];
  return {
    output: formatImport(result, 'files'),
    losses: formatNotes(notes.filter(changesBehaviour)).join('\n'),
  };
}

it('a host that cuts the connections of a deleted server goes on doing so', () => {
  const cutting = { '/proc/sys/net/ipv4/vs/expire_nodest_conn': '1\n' };
  const removes = (text: string, host: Record<string, string>): boolean =>
    /^ {2}onFailure: Remove$/m.test(convert(text, host, '').output);
  assert.equal(removes(conf(), { ...serving, ...cutting }), true);
  assert.equal(removes(conf(undefined, 'inhibit_on_failure'), { ...serving, ...cutting }), false);
  assert.equal(removes(conf(), serving), false);
  assert.equal(removes(conf('192.0.2.10 81'), { ...serving, ...cutting }), false, 'the file of another host');
});

it('persistent clients that stay with a failed server are a difference', () => {
  const expiring = { '/proc/sys/net/ipv4/vs/expire_quiescent_template': '1\n' };
  const losses = (lines: string, host: Record<string, string>): string =>
    convert(conf(undefined, lines), host, '').losses;
  const both = 'inhibit_on_failure\n persistence_timeout 50';
  for (const host of [{}, serving, expiring])
    assert.match(losses(both, host), /^input:2: changed: .* persistent clients/);
  assert.equal(losses(both, { ...serving, ...expiring }), '');
  for (const one of both.split('\n')) assert.equal(losses(one, serving), '');
});

it('DNAT counts as a difference only on the port of a service', () => {
  const rule = (match: string): string => `-A PREROUTING -d ${match} -j DNAT --to-destination 10.0.0.1\n`;
  const harmless = ['192.0.2.10/32 -p tcp --dport 22', '192.0.2.10/32 -p udp', '192.0.2.11/32']
    .map(rule)
    .join('');
  assert.equal(convert(conf(), serving, harmless).losses, '');
  assert.match(
    convert(conf(), serving, harmless + rule('192.0.2.10/32 -p tcp --dport 1:99')).losses,
    /^<iptables-save>:4: /,
  );
  assert.match(convert(conf(), serving, undefined).losses, /NAT rules of this host cannot be read/);
});

it('a firewall mark is looked up in the rules of a host that serves it', () => {
  const rules = '-A PREROUTING -d 192.0.2.10/32 -p tcp --dport 443 -j MARK --set-mark 7\n';
  assert.equal(convert(conf('fwmark 7'), serving, rules).losses, '');
  assert.match(convert(conf('fwmark 7'), {}, rules).losses, /--iptables/);
});

it('the programs that listen on a VIP are named', () => {
  const sockets = [
    '00000000:0016 0:0 0A',
    '0A0200C0:01BB 0:0 0A',
    '0100007F:0019 0:0 0A',
    '0A0200C0:0051 1:1 01',
  ];
  const host = { ...serving, '/proc/net/tcp': sockets.map((one) => `  0: ${one} 0\n`).join('') };
  assert.match(convert(conf(), host, '').output, /listen on TCP port 22, 443,/);
});

it('a script that stops keepalived is a difference', () => {
  const text = conf(undefined, 'quorum_down /etc/leave');
  const lossesWith = (body: string): string => convert(text, { '/etc/leave': body }, '').losses;
  for (const body of [
    'systemctl stop keepalived',
    'true || killall keepalived',
    '/etc/init.d/keepalived stop',
  ])
    assert.match(lossesWith(`#!/bin/sh\n${body}\n`), /stops keepalived/);
  assert.equal(lossesWith('# pkill keepalived\nkillall -0 keepalived\n'), '');
});
