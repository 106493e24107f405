import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { expectGuideOutput } from '../lab/guide-output.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { holdConnections, sendRequests, startServers, type RequestCounts } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { Eyes, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

/**
 * Hosts with a firewall that drops what it does not know. IPVS moves packets past conntrack, so even "accept what is
 * established" and "drop what is invalid" mean the traffic of services.
 */

const denyAll = ':INPUT DROP [0:0]\n:FORWARD DROP [0:0]\n:OUTPUT DROP [0:0]\n';
const established = '-m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT';
const invalid = '-m conntrack --ctstate INVALID -j DROP';

/** The `filter` table as each program leaves it, less what is only for its own traffic. */
const firewalls: Readonly<Record<string, string>> = {
  Docker: `:INPUT ACCEPT [0:0]
:FORWARD DROP [0:0]
:DOCKER - [0:0]
:DOCKER-USER - [0:0]
-A FORWARD -j DOCKER-USER
-A FORWARD -o docker0 ${established}
-A FORWARD -o docker0 -j DOCKER
-A FORWARD -i docker0 ! -o docker0 -j ACCEPT
-A DOCKER-USER -j RETURN`,
  'kube-proxy in iptables mode': `:KUBE-FORWARD - [0:0]
-A FORWARD -m comment --comment "kubernetes forwarding rules" -j KUBE-FORWARD
-A KUBE-FORWARD ${invalid}
-A KUBE-FORWARD -m mark --mark 0x4000/0x4000 -j ACCEPT
-A KUBE-FORWARD ${established}`,
  ufw: `:INPUT DROP [0:0]
:FORWARD DROP [0:0]
:ufw-before-input - [0:0]
:ufw-user-input - [0:0]
:ufw-before-forward - [0:0]
-A INPUT -j ufw-before-input
-A FORWARD -j ufw-before-forward
-A ufw-before-input -i lo -j ACCEPT
-A ufw-before-input ${established}
-A ufw-before-input ${invalid}
-A ufw-before-input -p ICMP -j ACCEPT
-A ufw-before-input -j ufw-user-input
-A ufw-user-input -p tcp -m tcp --dport 22 -j ACCEPT
-A ufw-before-forward ${established}`,
  'the rules of RHEL': `-A INPUT ${established}
-A INPUT -p ICMP -j ACCEPT
-A INPUT -i lo -j ACCEPT
-A INPUT -p tcp -m conntrack --ctstate NEW -m tcp --dport 22 -j ACCEPT
-A INPUT -j REJECT
-A FORWARD -j REJECT`,
  'everything denied': `${denyAll}-A INPUT -i lo -j ACCEPT
-A OUTPUT -o lo -j ACCEPT
-A INPUT -p ICMP -j ACCEPT
-A OUTPUT -p ICMP -j ACCEPT`,
};

let network: LabNetwork;
let director: LabDirector;
let eyes: Eyes;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  const vips = [network.vip4(0), network.vip6(0), network.vip4(1), network.vip4(2)];
  await startServers(network.realServers, { http: [80], echo: [7] });
  for (const server of network.realServers) await server.prepareForDirectReturn([network.vip4(1)]);
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'nat.yaml': file(
      virtualService('nat', network.vip4(0), {
        addresses: vips.slice(0, 2).map((ip) => ({ ip })),
        ports: [
          { name: 'http', port: 80 },
          { name: 'echo', port: 7 },
        ],
      }),
      realServer('nat', ['198.51.100.11', '2001:db8:5::11']),
    ),
    'dr.yaml': file(
      virtualService('dr', network.vip4(1), { forwarding: { method: 'DR' } }),
      realServer('dr', '198.51.100.11'),
    ),
    'grouped.yaml': file(
      virtualService('grouped', network.vip4(2), { portGrouping: 'Together' }),
      realServer('grouped', '198.51.100.11'),
    ),
  });
  await director.start();
  eyes = new Eyes(network.director);
  const isBound = (vip: string): boolean => eyes.addressLines().some((line) => line.startsWith(`${vip}/`));
  await until('every address is bound', () => vips.every(isBound));
});

after(async () => {
  await director.stop();
  eyes.close();
  await network.remove();
});

async function load(filter: string): Promise<void> {
  for (const [command, icmp] of [
    ['iptables', 'icmp'],
    ['ip6tables', 'ipv6-icmp'],
  ] as const)
    await network.director.check([`${command}-restore`], {
      input: `*filter\n${filter.replaceAll('ICMP', icmp)}\nCOMMIT\n`,
    });
}

const ask = (host: string): Promise<RequestCounts> =>
  sendRequests(network.client, { host, port: 80, count: 10, timeoutMs: 2000 });

describe('services answer beside', () => {
  for (const [name, filter] of Object.entries(firewalls)) {
    it(name, async () => {
      const from = director.log.length;
      await load(filter);
      await director.waitForLog(/reconcile applied changes/, { from });
      // The rules follow what the director finds in its own pass.
      await sleep(3000);
      for (const host of [network.vip4(0), network.vip6(0), network.vip4(1)])
        assert.deepEqual((await ask(host)).failures, {}, host);
      const open = await network.director.check(['ipvsadm', '-Lnc']);
      assert.doesNotMatch(open, /ESTABLISHED/, 'the ends of connections pass, too');
      // Where the host itself may send nothing, people have to let its health checks out.
      if (name === 'everything denied') return;
      await until('answers to health checks come in', () => readStatus(director).failing.length === 0);
      if (name === 'ufw') await expectGuideOutput(director, 'docs/guides/firewalls.md', 'Check the result');
    });
  }

  it('a firewall that starts while connections are open', async () => {
    await load(':INPUT ACCEPT [0:0]\n:FORWARD ACCEPT [0:0]\n:OUTPUT ACCEPT [0:0]');
    await until('our rules for firewalls are gone', async () => {
      const rules = await network.director.check(['iptables-save']);
      return !rules.includes('LVS-ANSWER');
    });
    const held = await holdConnections(network.client, {
      host: network.vip4(0),
      port: 7,
      connections: 10,
      everyMs: 200,
      longestMs: 60_000,
    });
    await load(`:FORWARD DROP [0:0]\n-A FORWARD ${established}`);
    await sleep(20_000);
    const { broken, failures } = await held.stop();
    assert.deepEqual({ broken, failures }, { broken: 0, failures: {} });
  });

  it('policy routing, which sets marks of its own', async () => {
    for (const rule of [
      '-j CONNMARK --restore-mark',
      '-i eth0 -m mark --mark 0 -j MARK --set-mark 0x1',
      '-j CONNMARK --save-mark',
    ])
      await network.director.check(['sh', '-c', `iptables -t mangle -A PREROUTING ${rule}`]);
    assert.deepEqual((await ask(network.vip4(2))).failures, {});
  });

  it('and would not without our rules', async () => {
    await load(firewalls['everything denied'] ?? assert.fail());
    await until('our rules are there', async () => {
      const rules = await network.director.check(['iptables-save']);
      return rules.includes('LVS-ANSWER') && rules.includes('LVS-OPEN');
    });
    const pid = director.pid ?? assert.fail('no director runs');
    process.kill(pid, 'SIGSTOP');
    try {
      await network.director.check(['iptables', '-F', 'LVS-ANSWER']);
      assert.deepEqual((await ask(network.vip4(0))).failures, { timeout: 10 });
      await network.director.check(['iptables', '-F', 'LVS-OPEN']);
      assert.deepEqual((await ask(network.vip4(1))).failures, { timeout: 10 });
    } finally {
      process.kill(pid, 'SIGCONT');
    }
  });

  it('and ports without a service stay closed', async () => {
    const counts = await sendRequests(network.client, {
      host: network.vip4(0),
      port: 22,
      count: 1,
      timeoutMs: 2000,
    });
    assert.deepEqual(counts.answered, 0);
  });
});
