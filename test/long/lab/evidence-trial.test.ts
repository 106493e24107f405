/** Many unrelated faults at once, beside a healthy service that takes 3,000 new connections a second. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { BatchSocket, writePacket } from '../../../bench/connections/crowd.ts';
import { ACK, RST, SYN } from '../../../src/kernel/capture/uapi.ts';
import { drawClients, EvidenceSite, type SiteService } from '../../lab/evidence-site.ts';

interface Trial {
  readonly name: string;
  /** The service of the site whose VIP it shares. */
  readonly like: string;
  readonly spec?: string;
  readonly ports?: string;
  readonly rips?: string[];
  /** Runs on the second server. `PORT` is the service's port. */
  readonly make: string;
  /** New connections for each server. A thinned sample needs more than one to find refusals in time. */
  readonly perSecond?: number;
  /** What is said of a fault. A healthy service has none. */
  readonly told?: RegExp;
}

const dr = 'forwarding: { method: DR }';
const tun = 'forwarding: { method: TUN }';
const snat = 'forwarding: { method: NAT, sourceNAT: true }';
const input = 'iptables -A INPUT -p tcp --dport PORT';
const rips6 = ['2001:db8:5::11', '2001:db8:5::12'];
const trials: readonly Trial[] = [
  {
    name: 'second-uplink',
    like: 'nat4',
    make: 'ip rule add to 10.20.0.0/16 sport PORT table 20 priority 2',
    told: /server \S+\.12:.*Check [^.]*route/,
  },
  {
    name: 'bridge-overlaps-clients',
    like: 'nat4',
    spec: 'persistence: { timeoutSeconds: 300 }',
    make: 'ip route add 10.20.2.0/24 dev eth1 table 30; ip rule add sport PORT table 30 priority 2',
    told: /server \S+\.12:.*\(10\.20\.2\.0\/24\).*route/,
  },
  {
    name: 'stale-container-rule',
    like: 'dr4',
    spec: dr,
    make: 'iptables -t nat -A PREROUTING -p tcp -d 192.0.2.154 --dport PORT -j DNAT --to 172.17.0.2',
    told: /server \S+\.12:.*\(DR\).*DNAT rule/,
  },
  {
    name: 'anti-spoofing',
    like: 'tun6',
    spec: tun,
    rips: rips6,
    make: 'ip6tables -A OUTPUT -p tcp --sport PORT -o eth1 -j DROP',
    told: /server \S+:12\]:.*\(TUN\)/,
  },
  {
    name: 'vlan',
    perSecond: 6,
    like: 'nat4',
    rips: ['198.51.100.131', '198.51.100.132'],
    make: `${input} -s 10.20.1.0/24 -j REJECT --reject-with icmp-host-prohibited`,
    told: /server \S+\.132:.*Check [^.]*firewall/,
  },
  {
    name: 'port-range',
    like: 'nat4',
    ports: '{ port: PORT, endPort: LAST }',
    spec: 'portGrouping: Together, persistence: { timeoutSeconds: 300 }',
    make: `${input} -s 10.20.0.0/16 -j DROP`,
    told: /server \S+\.12\b/,
  },
  {
    name: 'snat-is-banned',
    perSecond: 3,
    like: 'snat6',
    rips: rips6,
    spec: `${snat}, healthCheck: { tcp: {}, port: 8000 }`,
    make: 'ip6tables -A INPUT -p tcp --dport PORT -j REJECT --reject-with adm-prohibited',
    told: /server \S+:12\]:.*Check [^.]*firewall/,
  },
  {
    name: 'other-target-port',
    like: 'nat6',
    rips: rips6,
    make: 'ip6tables -A INPUT -p tcp --dport 9999 -s 2001:db8:100:1::/64 -j DROP',
    told: /server \S+:12\]:9999.*\(2001:db8:100:1::\/64\)/,
  },
  {
    name: 'half-of-a-bond',
    // The sample is thinned, and half of it succeeds. With fewer clients, chance decides the second of the report.
    perSecond: 4,
    like: 'tun4',
    spec: tun,
    make: `${input} --syn -s 10.20.0.0/16 -m u32 --u32 "0>>22&0x3C@4>>8&1=1" -j DROP`,
    told: /server \S+\.12:.*\(TUN\).*Check /,
  },
  {
    name: 'first-syn-is-lost',
    like: 'dr4',
    spec: dr,
    make: `${input} --syn -s 10.20.0.0/16 -m recent --rcheck --seconds 3 -j ACCEPT; ${input} --syn -s 10.20.0.0/16 -m recent --set -j DROP`,
  },
  {
    name: 'redirected',
    like: 'dr4',
    spec: dr,
    make: 'iptables -t nat -A PREROUTING -p tcp --dport PORT -j REDIRECT --to-ports 8000; ip rule add sport 8000 to 10.20.0.0/16 table 20 priority 2',
  },
  { name: 'few-are-banned', like: 'nat4', make: `${input} -s 10.20.1.0/28 -j DROP` },
];

let site: EvidenceSite;
let services: SiteService[];
const clientOf = await drawClients(1);
let load: NodeJS.Timeout;

/** Sends 3,000 short connections a second to 500 ports of 192.0.2.168, so that none of these stands out. */
function startLoad(): NodeJS.Timeout {
  const socket = new BatchSocket(site.network.client);
  let first = 0;
  return setInterval(() => {
    for (const end = first + 600; first < end; first += 100)
      for (const flags of [SYN, ACK, RST]) {
        for (const [at, packet] of socket.packets.entries()) {
          const id = first + at;
          writePacket(
            packet,
            [0xc613_0001 + (id % 50_021), 1024 + (id % 60_000)],
            [0xc000_02a8, 7000 + (id % 500)],
            flags,
          );
        }
        socket.send();
      }
  }, 200);
}

const fill = (text: string, port: number): string =>
  text.replaceAll('PORT', `${port}`).replace('LAST', `${port + 5}`);
const knock = (seconds: number, eachSecond?: () => void) =>
  site.knock(
    services.flatMap((one, at) => Array.from({ length: 2 * (trials[at].perSecond ?? 1) }, () => one)),
    seconds,
    { clientOf, eachSecond },
  );

before(async () => {
  execFileSync('modprobe', ['ip_vs', 'conn_tab_bits=18']);
  site = await EvidenceSite.start();
  await site.makeBusy(20_000);
  const { director, realServers, vip4 } = site.network;
  for (const [at, host] of [director, ...realServers].entries())
    await host.ip([
      `link add link ${at === 0 ? 'eth1' : 'eth0'} name vlan7 type vlan id 7`,
      `addr add 198.51.100.${130 + at}/28 dev vlan7`,
      'link set vlan7 up',
    ]);
  for (const server of realServers) await site.sockets.serve(server, 'TCP', 9999);
  services = trials.map(({ name, like }, at) => ({ ...site.service(like), name, port: 9000 + 10 * at }));
  await Promise.all(
    trials.map(async ({ name, ports = '{ name: web, port: PORT }', spec = '', rips }, at) => {
      const { vip, port } = services[at];
      for (const server of realServers) await site.sockets.serve(server, 'TCP', port);
      const check = spec.includes('healthCheck') ? '' : `healthCheck: { tcp: {}, port: ${port} },`;
      await site.add(name, vip, `ports: [${fill(ports, port)}], ${check} ${spec}`, rips);
    }),
  );
  await realServers[0].check('iptables -t raw -A PREROUTING -p tcp --dport 7000:7499 -j DROP'.split(' '));
  site.director.edit(
    'other-target-port.yaml',
    'virtualServiceRef',
    'ports: [{ name: web, port: 9999 }], virtualServiceRef',
  );
  await site.add(
    'busy',
    vip4(18),
    `ports: [{ port: 7000, endPort: 7499 }], portGrouping: Together, ${dr}, healthCheck: { none: {} }`,
    [realServers[0].rip4],
  );
  load = startLoad();
  assert.deepEqual(await knock(12), {});
});
after(() => {
  clearInterval(load);
  return site.close();
});

/** Requires each fault from the 30th second on, and never an alarm about a healthy service. */
async function expectReports(): Promise<void> {
  const seen: string[][] = [];
  const failed = await knock(40, () => seen.push(trials.map(({ name }) => site.statusOf(name).message)));
  const wrong = trials.flatMap(({ name, told }, at) => {
    const course = seen.map((texts) => (texts[at].startsWith('Clients of') ? '!' : '.')).join('');
    const message = seen.at(-1)[at];
    const isRight =
      told === undefined ? !course.includes('!') : course.endsWith('!'.repeat(11)) && told.test(message);
    return isRight ? [] : [`${name}: ${failed[name] ?? 0} clients failed lately, ${course} ${message}`];
  });
  assert.deepEqual(wrong, []);
}

test('each fault is reported within 30 s and stays, and nothing else', async () => {
  for (const [at, { make }] of trials.entries())
    await site.network.realServers[1].check(['sh', '-ec', fill(make, services[at].port)]);
  await expectReports();
});

test('so it is after a restart of the director', async () => {
  await site.director.kill();
  await site.director.start();
  await expectReports();
});

const ask = (...argv: string[]) =>
  site.director.command([...argv, '--state-dir', site.director.stateDirectory]);

test('a support bundle has the reports', async () => {
  const { code, stderr } = await ask('support-bundle', '--file', '/tmp/report.tar.gz');
  assert.equal(code, 0, stderr);
  const text = gunzipSync(readFileSync('/tmp/report.tar.gz')).toString();
  assert.ok(text.includes('Clients of TCP 192.0.2.150:9000'));
});

test('connections finds the server and the sticky entry of a client of a port range', async () => {
  clearInterval(load);
  // Linux 6.1 skips entries while others expire, and those of the load last ten seconds.
  await sleep(15_000);
  const { vip, port } = services[5];
  await site.network.realServers[1].check(['iptables', '-F', 'INPUT']);
  const { server } = await site.sockets.hold(site.network.client, vip, port, { from: '10.20.7.7' });
  const { stdout } = await ask(
    'connections',
    '--client',
    '10.20.7.7',
    '--service',
    'port-range',
    '--seconds',
    '30',
  );
  const lines = stdout.split('\n').filter((line) => line.includes(`198.51.100.1${server.at(-1)}`));
  assert.deepEqual(
    lines.map((line) => /STICKY|ESTABLISHED/.exec(line)?.[0]),
    ['STICKY', 'ESTABLISHED'],
    stdout,
  );
});
