/** A note in docs/upgrade.md excuses nothing, so each one that changes who is served needs a comparison of outcomes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { grounds, outcomeExceptions, surfaceExceptions } from './exceptions.ts';

/** Some words of each note, with its set-ups in `outcomes`. A note without any changes nothing for clients. */
const setUpsOfNote: Readonly<Record<string, readonly string[]>> = {
  'inserted `ACCEPT`': ['an inserted ACCEPT'],
  'node is cordoned': [],
  'dead backup': [],
  '`affinity: cookie`': [],
  'take all client connections': ['many connections of one TLSRoute'],
  'keeps its share': [],
  'Target ports apply': ['a target port of grouped sticky ports'],
  'firewall bans': ['bans', 'a Service with source ranges'],
  'UDP ports 32768 to 60999': ['source ranges on a high UDP port'],
  'iptables rules are written': ['new source ranges while iptables is locked'],
  'state `NEW`': ['a ban of new connections beside Docker'],
  'stateful nftables firewall': ['NAT behind a stateful nftables firewall'],
  'two masters': ['a firewall that accepts NEW', 'a firewall that drops UNTRACKED'],
  'ingress-nginx would refuse': ['Ingresses of ingress-nginx'],
  'Ingress path that 0.3.0 protected': ['Ingresses of ingress-nginx'],
  'order of ingress-nginx': ['Ingresses of ingress-nginx'],
  'open requests': ['many open requests of one backend'],
  // test/long/helm-histories.test.ts and the lives of the chart cover these two.
  'pools and peers': [],
  'Argo CD': [],
  'waits for BGP': [],
  // test/long/lab/moves-upgrade.test.ts compares the connections that are lost.
  'connections of routed VIPs': [],
  'Failing clients': [],
  'Make your backups': [],
  'namespace of your context': [],
  "this host's": [],
  '`Stalled`': [],
  '`Stop` hook': [],
  'Import from keepalived': [],
  'ignore VRRP adverts': ['adverts that have passed a router'],
  'raise the conntrack limit': [],
  'DNAT in an nftables table': ["a container's published port"],
  bird2: [],
  'An L2 VIP outside': ['an L2 VIP outside the subnets'],
  'DR servers with the VIP': ['directors that are DR servers'],
  '`import` fails': [],
  'link-local gateway': ['an ambiguous link-local gateway', 'a link-local gateway on the second interface'],
  'gets `ipMode: VIP`': ['a Service with source ranges'],
  'idle TCP connection': ['a Service with source ranges'],
  'have run `withdraw`': [],
  quotas: ['routes of two Gateways'],
  'one client address': ['many connections of one client'],
  GRPCRoute: [
    'a paused upload beside its own GRPCRoute',
    "a paused upload beside another namespace's GRPCRoute",
  ],
  'Raw UTF-8': ['raw UTF-8 over HTTP/2'],
  'while a rule has no backend': [],
  'your own RBAC': [],
};

const read = (pattern: string): string =>
  globSync(path.join(import.meta.dirname, pattern))
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');

it('each note about 0.2.0 or a later release is listed here', () => {
  const [, section = ''] =
    /^## Changes that may need action$([^]*)^### From 0\.1\.0$/m.exec(read('../../docs/upgrade.md')) ?? [];
  const leads = section
    .split(/^- /m)
    .slice(1)
    .map((note) => (note.split('**')[1] ?? note).replaceAll(/\s+/g, ' '));
  const listed = leads.map((lead) => Object.keys(setUpsOfNote).find((words) => lead.includes(words)) ?? lead);
  assert.deepEqual(new Set(listed), new Set(Object.keys(setUpsOfNote)));
});

it('each set-up of a note is compared', () => {
  const tests = read('outcomes/*.test.ts');
  const isCompared = (name: string) => tests.includes(`'${name}'`) || tests.includes(`"${name}"`);
  assert.deepEqual(
    Object.values(setUpsOfNote)
      .flat()
      .filter((name) => !isCompared(name)),
    [],
  );
});

it('no exception serves a client that a release turned away', () => {
  for (const { why, was } of outcomeExceptions)
    assert.ok(!Object.values(was).some((status) => status === 401 || status === 403), why);
});

it('each exception has a ground, and each changed outcome a note', () => {
  for (const { ground, why } of [...outcomeExceptions, ...surfaceExceptions])
    assert.ok(grounds.includes(ground), why);
  for (const { setUp } of outcomeExceptions)
    assert.ok(Object.values(setUpsOfNote).flat().includes(setUp), setUp);
});
