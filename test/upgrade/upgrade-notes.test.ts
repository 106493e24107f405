/** A note in docs/upgrade.md excuses nothing, so each one that changes who is served needs a comparison of outcomes. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { it } from 'node:test';
import { grounds, outcomeExceptions, surfaceExceptions } from './exceptions.ts';
import { findProtection, refuseOpening } from './kept-out.ts';

/** Some words of each note, with its set-ups in `outcomes`. A note without any changes nothing for clients. */
const setUpsOfNote: Readonly<Record<string, readonly string[]>> = {
  // test/real-cluster/full-disk.test.ts covers it.
  'being evicted': [],
  'scheduler `wrr`': ['a server that hangs under wrr', 'a server that hangs under wrr with slowStart 0'],
  '`routability`': ['a login on a listener, and an address for the cluster alone'],
  // test/real-cluster/one-node.test.ts upgrades in these two steps.
  '`announce.node`': [],
  // test/kernel/switch-limits.test.ts has the clients that are not listed.
  '`denylist-source-range`': ['limits, a canary and a denylist without permissions'],
  'limits and canaries': ['limits, a canary and a denylist without permissions'],
  'accepts pairs': [
    'an allow-list of pairs in nft',
    'a ban of nft that iptables lists as a catch-all',
    'ports of two protocols in nft',
  ],
  // test/unit/kernel/host-network/backend-choice.test.ts has the choices of each release.
  'neither has a firewall': [],
  'the npm package': [],
  emSign: [],
  'reports `DirectorIsolated`, do not drain': [
    'a drained backup beside a master whose checks are lost',
    'a drained master beside a backup that is cut off from the servers',
  ],
  'and still serves': [
    'an upgraded backup that is cut off, beside a master whose checks are lost',
    'an upgrade that begins with a master whose checks are lost, beside a backup that is cut off',
  ],
  'firewall rejects the director': ['a server that admits only clients, beside one that restarts'],
  'reports `OutsidePool`': ['a VIP that has left its pool'],
  'chain whose name begins': ['an allow-list named like a chain of kube-proxy'],
  'iptables cannot show': ['an allow-list in a set of nft'],
  '`FirewallPassed`': [],
  // test/scenarios/unlike-directors.test.ts and iptables-backends.test.ts have the clients of these two.
  'only some directors': [],
  'both iptables backends': [],
  'less than a second': [
    'a client that needs a prompt refusal',
    'an impatient client that tries again while another server works',
    'a server that closes its port while it finishes its work',
    'a worker that accepts a single connection',
  ],
  'your own iptables chains': [],
  '`DirectorIsolated`': ['working servers that drop all checks'],
  'drain a director that is': ['a drained director that is a DR server'],
  'UDP ports are `Together`': ['several UDP ports with udpSeconds', 'several UDP ports under Remove'],
  'serves FTP': ['a repeated SYN beside FTP', 'a repeated SYN beside FTP under Remove'],
  'admits only some clients': ['an allow-list without a port', 'an allow-list in a chain'],
  // test/upgrade/lab/firewalls.test.ts compares who is served.
  'keeps a service closed': [],
  'reads the weights in the kernel': ['a change from blue to green by weights'],
  'CPU requests but no limits': [],
  'change a running service to DR': ['TUN becomes DR under a busy connection'],
  'sorry server must finish': ['a sorry server under Remove'],
  'UDP flows must finish': ['one of two UDP servers, with a closed check port'],
  'DR or TUN pods': [
    'DR pods on both directors',
    'DR pods that have the VIP before the directors',
    'a DR pod that has the VIP before the only director',
  ],
  // The real cluster runs the guide for MetalLB.
  'back to MetalLB': [],
  'unready pod must': [],
  'sticky clients must': [],
  'AppArmor profile': [],
  'four processors': [],
  'silent kubelet': [],
  'have rejected objects': [],
  // test/long/helm-histories.test.ts covers it.
  'default pool out of': [],
  'exempts clients from SNAT': [],
  'inserted `ACCEPT`': ['an inserted ACCEPT'],
  'catch-all rule': ['a closing rule for one interface beside Docker'],
  '`masquerade`': ['NAT beside an input chain and masquerade', 'NAT on a router that masquerades'],
  // test/upgrade/lab/relay.test.ts compares the connections that are lost.
  'saved the firewall': [],
  chainInsertMode: [],
  'node is cordoned': [],
  'dead backup': [],
  '`affinity: cookie`': [],
  'gRPC backend needs': ['many connections of one TLSRoute'],
  '`weightOf: Group`': [],
  'target ports': ['a target port of grouped sticky ports'],
  'firewall bans': ['bans', 'a Service with source ranges', 'a ban of new connections beside Docker'],
  'UDP ports 32768 to 60999': ['source ranges on a high UDP port'],
  LVS_NETFILTER_UNAVAILABLE: ['new source ranges while iptables is locked'],
  'stateful nftables firewall': ['NAT behind a stateful nftables firewall'],
  'two masters': ['a firewall that accepts NEW', 'a firewall that drops UNTRACKED'],
  'serve Ingresses': ['Ingresses of ingress-nginx'],
  'protected Ingress paths': ['Ingresses of ingress-nginx'],
  'open requests': ['many open requests of one backend'],
  // test/long/helm-histories.test.ts and the lives of the chart cover these three.
  'pool in use': [],
  'pools and peers': [],
  'Argo CD': [],
  'Helm rejects a field': [],
  '1,000 endpoints': [],
  'parent chart': [],
  'use BGP': [],
  // test/long/lab/moves-upgrade.test.ts compares the connections that are lost.
  'have routed VIPs': [],
  'failing clients': [],
  'Istio or MetalLB': [],
  'scripts call': [],
  '`Stop` hook': [],
  'from keepalived': [],
  'a router forwards': ['adverts that have passed a router'],
  'a key': [],
  'conntrack limit': [],
  'DNAT in an nftables table': ["a container's published port"],
  'own BGP speaker': [],
  'an L2 VIP outside': ['an L2 VIP outside the subnets'],
  'DR servers with the VIP': ['directors that are DR servers'],
  '`0x4c56`': [],
  'link-local gateway': ['an ambiguous link-local gateway', 'a link-local gateway on the second interface'],
  'pods use a Service': ['a Service with source ranges'],
  'idle TCP connection': ['a Service with source ranges'],
  'have run `withdraw`': [],
  quotas: ['routes of two Gateways'],
  'one client address': ['many connections of one client'],
  GRPCRoute: [
    'a paused upload beside its own GRPCRoute',
    "a paused upload beside another namespace's GRPCRoute",
  ],
  'raw UTF-8': ['raw UTF-8 over HTTP/2'],
  'no working backend': [],
  'your own RBAC': [],
};

const read = (pattern: string): string =>
  globSync(path.join(import.meta.dirname, pattern))
    .map((file) => readFileSync(file, 'utf8'))
    .join('\n');

it('each note about 0.2.0 or a later release is listed here', () => {
  const steps = /^## Steps for your version$([^]*?)^(?:## |### From 0\.1\.0$)/gm;
  const leads = [...read('../../docs/upgrade*.md').matchAll(steps)]
    .map(([, section]) => section)
    .join('')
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

it('no exception can serve a client whom a login, a source range or a ban kept out', () => {
  for (const [setUp, was] of [
    ['bans', { 'bannedLater at plain': false }],
    ['an allow-list without a port', { stranger: false }],
    ['bans', { isRefused: true }],
    ['an inserted ACCEPT', { admitted: false }],
    ['a Service with source ranges', { pod: false }],
    ['Ingresses of ingress-nginx', { 'case.org/public': 401 }],
    ['Ingresses of ingress-nginx', { 'certificate.org/page': 500 }],
    ['Ingresses of ingress-nginx', { 'snippet.org/private': 500 }],
    ['Ingresses of ingress-nginx', { 'alias.wild.org/': 302 }],
  ] as const)
    assert.throws(() => refuseOpening({ setUp, was }), /kept out by/, JSON.stringify(was));
});

it('a closing rule or a drop of invalid packets is no ban, and an allow-list or a rule with an address or port is', () => {
  const isBan = (rule: string) => findProtection('isServed', false, rule) !== undefined;
  for (const rule of [
    '-A INPUT -i eth0 -j DROP',
    '-A INPUT -m state --state INVALID -j DROP',
    'ct state invalid drop',
  ])
    assert.ok(!isBan(rule), rule);
  for (const match of ['-s 0.0.0.0/1', '-d 192.0.2.1', '-p tcp --dport 1:65535'])
    assert.ok(isBan(`-A INPUT ${match} -j DROP`), match);
  for (const rule of [
    '-s 10.0.0.1 -j ACCEPT',
    '-i eth1 -j ACCEPT',
    '-m limit -j RETURN',
    '! -i wg0 -j DROP',
    '-s 10.0.0.1 -j LOGDROP',
  ])
    assert.ok(isBan(`-A INPUT ${rule}`), rule);
  assert.ok(isBan('ip saddr 192.0.2.9 counter drop'));
});

it('each exception has a ground, and each changed outcome a note', () => {
  for (const { ground, why } of [...outcomeExceptions, ...surfaceExceptions])
    assert.ok(grounds.includes(ground), why);
  for (const { setUp } of outcomeExceptions)
    assert.ok(Object.values(setUpsOfNote).flat().includes(setUp), setUp);
});
