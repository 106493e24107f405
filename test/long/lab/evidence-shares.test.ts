/** Partial failures, their causes, and odd but healthy clients, on a director with 300,000 connections. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import type { Socket } from 'node:net';
import { after, before, suite, test } from 'node:test';
import { drawClients, EvidenceSite, type SiteService } from '../../lab/evidence-site.ts';
import { sendSpoofedSyns } from '../../lab/spoofed-syns.ts';

let site: EvidenceSite;
before(async () => {
  execFileSync('modprobe', ['ip_vs', 'conn_tab_bits=18']);
  site = await EvidenceSite.start();
  await site.makeBusy(300_000);
});
after(() => site.close());

const clientOf = await drawClients(Number(process.env['LVS_FUZZ_SEED'] ?? 1));
const pick = (names: string): SiteService[] => names.split(' ').map((name) => site.service(name));
const flush = 'iptables -F; ip6tables -F';
const onSyn = (rule: string): string => `iptables -A INPUT -p tcp --syn ${rule}`;

async function onServers(numbers: readonly number[], command: string): Promise<void> {
  for (const number of numbers) await site.network.realServers[number - 1].check(['sh', '-c', command]);
}

/** Each of the two servers gets one connection a second. */
function knock(services: readonly SiteService[], seconds: number, eachSecond?: () => void) {
  return site.knock([...services, ...services], seconds, { clientOf, eachSecond });
}

/** Requires the messages after 30 s, the reports for 15 s more, and their end after the repair. */
async function expectFault(
  services: readonly SiteService[],
  messages: readonly RegExp[],
  repair: () => Promise<unknown>,
): Promise<void> {
  const seen: string[][] = [];
  await knock(services, 45, () => seen.push(services.map(({ name }) => site.statusOf(name).message)));
  await repair();
  // A small share of failures ends only when the last one has left the sample of 30 s.
  await knock(services, 36);
  const left = site.troublesAtEnd;
  for (const [second, texts] of [...seen.entries()].slice(29))
    for (const [at, text] of texts.entries())
      assert.match(`${services[at].name} at ${second + 1} s: ${text}`, /s: Clients of /);
  for (const [at, text] of seen.at(-1).entries()) assert.match(text, messages[at] ?? messages[0]);
  assert.deepEqual(left, {});
}

suite('a fault is reported within 30 s and stays, with what to check', () => {
  // The mark keeps a repeated SYN from counting again.
  const everyOther =
    '-m connmark --mark 0 -m statistic --mode nth --every 2 --packet 0 -j CONNMARK --set-mark 1';
  const faults: [
    name: string,
    servers: number[],
    make: string,
    services: string,
    messages: RegExp[],
    repair?: string,
  ][] = [
    [
      'one server drops one of two networks',
      [2],
      `${onSyn('-s 10.20.2.0/24 -j DROP')}; ip6tables -A INPUT -s 2001:db8:100:2::/64 -j DROP`,
      'nat4 dr4 tun4 tun6',
      [
        /real server \S+12\]?:800\d .* about [3-7]0 % .*\((10\.20\.2\.0\/24|2001:db8:100:2::\/64)\)\. .*Check [^.]*firewall/,
      ],
    ],
    [
      'all servers drop one of two networks',
      [1, 2],
      onSyn('-s 10.20.1.0/24 -j DROP'),
      'nat4 dr4',
      [/real servers .*\(10\.20\.1\.0\/24\)/],
    ],
    [
      'one server resets one of two networks',
      [1],
      onSyn('-s 10.20.1.0/24 -j REJECT --reject-with tcp-reset'),
      'nat4 dr4',
      [/server 198\.51\.100\.11:.*Check [^.]*firewall/],
    ],
    [
      'one server drops every other connection',
      [2],
      `${onSyn(`--dport 8002 ${everyOther}`)}; iptables -A OUTPUT -m connmark --mark 1 -j DROP`,
      'snat4',
      [/198\.51\.100\.12:8002 \(SNAT\).* about [3-7]0 %/],
    ],
    [
      'a firewall admits only the director',
      [2],
      onSyn('! -s 198.51.100.1 -j DROP'),
      'nat4 dr4',
      [/100 % .*Check [^.]*firewall/, /Check [^.]*firewall/],
    ],
    [
      'a policy drops SNAT clients, and rejects NAT clients',
      [2],
      `${onSyn('--dport 8002 -j DROP')}; ${onSyn('! -s 198.51.100.1 -j REJECT')}`,
      'snat4 nat4',
      [/Check firewalls and NetworkPolicies/, /The refusals are ICMP errors/],
    ],
    [
      'a tunnel is down',
      [2],
      'ip link set tunl0 down',
      'tun4',
      [/Check [^.]*tunnel/],
      'ip link set tunl0 up',
    ],
    [
      'a server filters neighbour discovery',
      [2],
      'ip6tables -A INPUT -i eth1 -p icmpv6 -j DROP; ip neigh flush dev eth1',
      'dr6',
      [/Check [^.]*firewall/],
    ],
    [
      'a route is a black hole',
      [2],
      'ip rule add to 10.20.0.0/16 blackhole priority 1; ip rule add to 192.0.2.200 blackhole priority 1',
      'nat4 dr4',
      [/Check [^.]*route/, /its route/],
      'ip rule del priority 1; ip rule del priority 1',
    ],
  ];
  for (const [name, servers, make, services, messages, repair = flush] of faults)
    test(name, async () => {
      await onServers(servers, make);
      await expectFault(pick(services), messages, () => onServers(servers, repair));
    });

  test('servers that never accept, listen on their own address, do not exist, or lack their kind of tunnel', async () => {
    const [first, second] = site.network.realServers;
    const [nat, dr] = pick('nat4 dr4');
    const elsewhere = 'healthCheck: { tcp: {}, port: 8000 }';
    const tunnel = (settings: string): string => `forwarding: { method: TUN, tunnel: { ${settings} } }`;
    const added = [
      ['queue-nat', nat, 9001, elsewhere, /12:9001 .*Check [^.]*accept queue/],
      ['queue-dr', dr, 9001, `${elsewhere}, forwarding: { method: DR }`, /12:9001 .*Check [^.]*accept queue/],
      [
        'own',
        dr,
        9002,
        'healthCheck: { tcp: {} }, forwarding: { method: DR }',
        /12:9002 .*Check [^.]*listens on it/,
      ],
      [
        'absent',
        nat,
        9002,
        'healthCheck: { none: {} }',
        /server 198\.51\.100\.77:9002 .*does not reply to ARP/,
      ],
      ['gre', dr, 9003, tunnel('type: GRE, checksum: Checksum'), /servers .*\(TUN\)/],
      ['gue', dr, 9004, tunnel('type: GUE, port: 6080'), /servers .*\(TUN\)/],
      ['ignored', nat, 9005, 'ignoredClientFaults: [ConnectionsRefused]', /^(?!Clients of)/],
    ] as const;
    for (const port of [9001, 9002]) await site.sockets.serve(first, 'TCP', port);
    await site.sockets.serve(second, 'TCP', 9002, { address: second.rip4 });
    second.spawn([
      'perl',
      '-MSocket',
      '-e',
      'socket(S, AF_INET, SOCK_STREAM, 0); bind(S, pack_sockaddr_in(9001, INADDR_ANY)); listen(S, 0); sleep',
    ]);
    for (const [name, { vip }, port, spec] of added)
      await site.add(
        name,
        vip,
        `ports: [{ port: ${port} }], ${spec}`,
        name === 'absent' ? [first.rip4, '198.51.100.77'] : undefined,
      );
    await knock(
      added.map(([name, like, port]) => ({ ...like, name, port })),
      28,
    );
    const messages = added.map(([name]) => `${site.statusOf(name).message} (${name})`);
    for (const [name] of added) await site.remove(name);
    assert.deepEqual(
      messages.filter((text, at) => !added[at][4].test(text)),
      [],
    );
  });
});

suite('a healthy service', () => {
  const isQuiet = (): void =>
    assert.deepEqual(
      site
        .readStatus()
        .virtualServices.filter(({ reason }) => reason !== 'Serving')
        .map(({ message }) => message),
      [],
    );
  const isReady = (): void =>
    assert.deepEqual(
      site.readStatus().virtualServices.filter(({ ready }) => !ready),
      [],
    );

  test('stays ready while only banned clients come, and is quiet beside others', async () => {
    const services = pick('nat4 dr4');
    let drawn = 0;
    await knock(services, 5);
    await onServers([1, 2], onSyn('-s 10.20.9.0/24 -j REJECT'));
    await site.knock(services, 40, { clientOf: () => `10.20.9.${1 + (drawn++ % 50)}`, eachSecond: isReady });
    assert.match(site.statusOf('nat4').message, /Check [^.]*firewall/);
    await knock(services, 15);
    await knock(services, 30, () => {
      isQuiet();
      for (const { vip, port } of [...services, ...services, ...services])
        void site.sockets.ask(site.network.client, vip, port, { from: '10.20.9.1' });
    });
    await onServers([1, 2], flush);
  });

  test('is quiet in a SYN flood, and stays ready when its clients pause', async () => {
    const services = pick('nat4 snat4 dr4 tun4');
    let first = 1;
    const flood = (): void => {
      for (const service of services)
        sendSpoofedSyns(site.network.client, {
          ...service,
          count: 60,
          first: (first += 60),
          hasOptions: true,
        });
    };
    await knock(services, 30, () => (flood(), isQuiet()));
    await knock([], 40, () => (flood(), isReady()));
    // A report of a partial failure ends only after 16 served clients of each server.
    await knock(services, 40);
  });

  test('is quiet with 15 % loss, and after a pause of 6 s', async () => {
    const services = pick('nat4 dr4');
    await onServers(
      [1, 2],
      'iptables -A INPUT -s 10.20.0.0/16 -m statistic --mode random --probability 0.15 -j DROP',
    );
    await knock(services, 30, isQuiet);
    await onServers([1, 2], `${flush}; ${onSyn('-s 10.20.0.0/16 -j DROP')}`);
    setTimeout(() => void onServers([1, 2], flush), 6000);
    await knock(services, 25, isQuiet);
  });

  const later = (ms: number, then: () => unknown): unknown => setTimeout(then, ms).unref();
  const oddClients: Record<string, (socket: Socket) => unknown> = {
    closes: (socket) => socket.end(),
    resets: (socket) => socket.resetAndDestroy(),
    'proxy-line': (socket) => socket.end('PROXY UNKNOWN\r\n'),
    preconnects: (socket) => later(5000, () => socket.end()),
    'leaves-stream': (socket) => socket.write('GET /events', () => later(4000, () => socket.destroy())),
    'aborts-download': (socket) => socket.once('data', () => socket.destroy()).write('GET /large'),
    'half-closes': (socket) => socket.end('GET /slow'),
    'polls-long': (socket) => socket.once('data', () => socket.end()).write('GET /slow'),
  };

  function respond(socket: Socket): void {
    socket
      .on('end', () => socket.end())
      .once('data', (data) => {
        const request = String(data);
        if (request.startsWith('GET')) socket.removeAllListeners('end');
        if (request === 'hello' || request === 'GET /events') socket.write('server sees you\n');
        if (request === 'GET /large') socket.end(Buffer.alloc(100_000));
        else if (request.startsWith('GET')) later(12_000, () => socket.end('at last'));
      });
  }

  test(`is quiet with clients of these kinds: ${Object.keys(oddClients).join(', ')}, UDP keep-alives`, async () => {
    const { client, realServers } = site.network;
    const [nat, udp] = pick('nat4 udp');
    const services = Object.keys(oddClients).map((name, at) => ({ ...nat, name, port: 9100 + at }));
    for (const { name, vip, port } of services) {
      await site.sockets.serve(realServers[0], 'TCP', port, { onConnection: respond });
      await site.add(name, vip, `ports: [{ port: ${port} }]`, [realServers[0].rip4]);
    }
    await onServers([1, 2], 'iptables -A INPUT -p udp -m length --length 32 -j DROP');
    assert.deepEqual(await site.knock([...services, udp], 8), {});
    await knock([], 70, () => {
      isQuiet();
      void site.sockets.ask(client, udp.vip, udp.port, { protocol: 'UDP', text: '\r\n\r\n' });
      for (const { name, vip, port } of services) {
        const socket = site.sockets.connect(client, vip, port, { from: clientOf(vip) });
        socket.once('connect', () => oddClients[name](socket.resume()));
      }
    });
    // The last keep-alives must time out before their sockets are closed.
    await knock([], 6, isQuiet);
  });
});
