/** The status follows what clients get. The lab's clock is virtual, so the stated times hold on a busy machine too. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { EvidenceSite, head } from '../lab/evidence-site.ts';

suite('evidence from traffic and from probes through the VIP', () => {
  let site: EvidenceSite;
  before(async () => {
    site = await EvidenceSite.start(['--listen', '127.0.0.1:9441']);
  });
  after(() => site.close());

  const state = ['--state-dir'];
  const run = (...argv: string[]) => site.director.command([...argv, ...state, site.director.stateDirectory]);
  const proofs = () =>
    Object.fromEntries(site.services.map(({ name }) => [name, site.statusOf(name)?.provenBy]));
  const conditionOf = (wanted: string) => site.readStatus().conditions.find(({ type }) => type === wanted);
  const onServers = async (numbers: number[], lines: (number: number) => string[], ...flags: '-6'[]) => {
    for (const number of numbers) await site.network.realServers[number - 1].ip(lines(number), ...flags);
  };
  const neverTroubled = { eachSecond: () => assert.deepEqual(site.troubles(), {}) };

  test('before the first client, only a probe proves a service, and only where no sysctl must change', async () => {
    await sleep(8000);
    await site.director.waitUntil('the probes pass', () =>
      ['dr6', 'tun6'].every((name) => proofs()[name] === 'Probe'),
    );
    const none = Object.fromEntries(site.services.map(({ name }) => [name, 'None']));
    assert.deepEqual(proofs(), { ...none, dr6: 'Probe', tun6: 'Probe' });
    const status = await run('status');
    assert.equal(status.code, 0);
    assert.match(status.stdout, /^Not yet proven by a client or a probe: [^:]*default\/dr4,/m);
    const acceptLocal = await site.network.director.check([
      'cat',
      '/proc/sys/net/ipv4/conf/eth1/accept_local',
    ]);
    assert.equal(acceptLocal.trim(), '0');
  });

  test('served clients prove it, and one-way UDP raises no alarm', async () => {
    assert.deepEqual(await site.knock(site.services, 20, neverTroubled), {});
    const all = Object.fromEntries(site.services.map(({ name }) => [name, 'Traffic']));
    assert.deepEqual(proofs(), { ...all, syslog: 'None' });
  });

  const direct = (verb: string, family: 4 | 6): string[] =>
    [`dr${family}`, `tun${family}`].map(
      (name) => `addr ${verb} ${site.service(name).vip}/${family === 4 ? '32 dev lo' : '128 dev lo nodad'}`,
    );
  const snatRule = (verb: string, name: string): string[] =>
    `${name === 'snat4' ? 'iptables' : 'ip6tables'} ${verb} INPUT -p tcp --dport ${site.service(name).port} -j ${name === 'snat4' ? 'DROP' : 'REJECT --reject-with tcp-reset'}`.split(
      ' ',
    );

  /** The wrong gateway for NAT, no VIP for DR and TUN, and a firewall for SNAT. */
  async function setMistakes(numbers: number[], isMade: boolean): Promise<void> {
    const verb = isMade ? 'del' : 'add';
    await onServers(numbers, () => [
      `route replace default via 198.51.100.${isMade ? 99 : 1}`,
      ...direct(verb, 4),
    ]);
    await onServers(
      numbers,
      () => [`route replace default via 2001:db8:5::${isMade ? 99 : 1}`, ...direct(verb, 6)],
      '-6',
    );
    for (const number of numbers)
      for (const name of ['snat4', 'snat6'])
        await site.network.realServers[number - 1].check(snatRule(isMade ? '-A' : '-D', name));
  }

  test('within 30 s, one server that passes its check and serves nobody is named, as a warning', async () => {
    const table = await site.director.table();
    await setMistakes([2], true);
    const failed = await site.knock(site.services, 30);
    const broken = site.services.filter(({ name }) => name !== 'syslog').map(({ name }) => name);
    // The clients of snat6 pass over the server that refuses them.
    assert.deepEqual(Object.keys(failed).toSorted(), broken.filter((name) => name !== 'snat6').toSorted());
    assert.deepEqual(site.troublesAtEnd, Object.fromEntries(broken.map((name) => [name, 'Degraded'])));
    assert.match(
      site.statusOf('nat4').message,
      /real server 198\.51\.100\.12:8000 \(NAT\)\. .*default gateway/,
    );
    assert.match(
      site.statusOf('snat4').message,
      /no response .* 198\.51\.100\.12:8002 \(SNAT\)\. .*firewall/,
    );
    assert.match(site.statusOf('snat6').message, /refused by the real server \[2001:db8:5::12\]:8003/);
    assert.match(site.statusOf('dr4').message, /198\.51\.100\.12:8004 \(DR\)\. .*has the VIP/);
    assert.match(site.statusOf('tun6').message, /\(TUN\)\. .*tunnel/);
    assert.equal((await run('status')).code, 0);
    const expected = table.map((line) =>
      line.includes('::12]:8003') ? line.replace('-w 100', '-w 0') : line,
    );
    assert.deepEqual(await site.director.table(), expected, 'only a closed port changes a weight');
  });

  test('with every server broken, evidence that a stranger cannot fake ends Ready of the service alone', async () => {
    await setMistakes([1], true);
    await site.knock(site.services, 30);
    assert.deepEqual(site.troublesAtEnd, {
      nat4: 'NoResponse',
      nat6: 'NoResponse',
      snat4: 'NoResponse',
      snat6: 'ConnectionsRefused',
      dr4: 'Degraded',
      dr6: 'HandshakeIncomplete',
      tun4: 'Degraded',
      tun6: 'HandshakeIncomplete',
      udp: 'Degraded',
    });
    assert.deepEqual(
      ['Ready', 'Programmed', 'ClientsServed'].map((type) => conditionOf(type)?.status),
      ['True', 'True', 'False'],
    );
    const status = await run('status');
    assert.equal(status.code, 1);
    const inspected = await run('inspect', 'virtualservice/nat4');
    assert.match(inspected.stdout, /^VirtualService default\/nat4: NOT READY \(NoResponse\)/);
    const metrics = await site.network.director.check(['curl', '--silent', 'http://127.0.0.1:9441/metrics']);
    assert.match(metrics, /^lvs_director_virtual_service_outage\{virtual_service="default\/nat4",.*\} 1$/m);
    assert.match(metrics, /^lvs_director_virtual_service_outage\{virtual_service="default\/dr4",.*\} 0$/m);
    assert.match(
      metrics,
      /^lvs_director_real_server_clients_failing\{.*real_server="198.51.100.12:8000".*\} 1$/m,
    );
    assert.match(inspected.stdout, /NoResponse: it gets clients, and does not serve them/);
    const doctor = await run('doctor');
    assert.match(doctor.stdout, /^error +clients +VirtualService default\/nat4: Clients of /m);
    assert.match(
      site.director.log,
      /warn +clients are not served .*Clients of TCP 192\.0\.2\.150:8000 arrive, but no response/,
    );
  });

  test('without further clients it expires, except where the probe keeps failing', async () => {
    await sleep(100_000);
    assert.deepEqual(site.troubles(), { dr6: 'VipProbeFailed', tun6: 'VipProbeFailed' });
  });

  test('it clears after the repair', async () => {
    await site.knock(site.services, 30);
    assert.equal(Object.keys(site.troublesAtEnd).length, 9);
    await setMistakes([1, 2], false);
    assert.deepEqual(await site.knock(site.services, 15), {});
    assert.deepEqual(site.troublesAtEnd, {});
    assert.equal(conditionOf('ClientsServed'), undefined);
  });

  test('servers that ban every client that they have served stay ready', async () => {
    const { client, realServers } = site.network;
    const ban = async (verb: string): Promise<void> => {
      for (const server of realServers) {
        await server.check(`iptables ${verb} INPUT -s ${client.ip4} -j DROP`.split(' '));
        await server.check(
          `ip6tables ${verb} INPUT -p tcp -s ${client.ip6} -j REJECT --reject-with tcp-reset`.split(' '),
        );
      }
    };
    // Behind SNAT, a client can lose its own packets, for example by a wrong checksum.
    const spoil = (verb: string) =>
      site.network.director.check(
        `iptables -t mangle ${verb} POSTROUTING -s ${client.ip4} -p tcp --dport 8002 -j DROP`.split(' '),
      );
    const services = ['nat4', 'nat6', 'snat4'].map((name) => site.service(name));
    await ban('-A');
    await spoil('-A');
    await site.knock(services, 30);
    const troubles = site.troublesAtEnd;
    await ban('-D');
    await spoil('-D');
    await site.knock(services, 20);
    assert.deepEqual(
      [troubles, site.troublesAtEnd],
      [{ nat4: 'Degraded', nat6: 'Degraded', snat4: 'Degraded' }, {}],
    );
  });

  test('servers whose gateway reaches the VIP by the uplink are not ready', async () => {
    const services = [site.service('nat4')];
    await onServers([1, 2], () => ['route add 192.0.2.0/24 dev eth1']);
    await site.knock(services, 30);
    const troubles = site.troublesAtEnd;
    await onServers([1, 2], () => ['route del 192.0.2.0/24 dev eth1']);
    await site.knock(services, 20);
    assert.deepEqual([troubles, site.troublesAtEnd], [{ nat4: 'NoResponse' }, {}]);
  });

  test('one address with nearly all connections, which fail, is a warning without an alert', async () => {
    const { client } = site.network;
    await client.ip(['addr add 192.0.2.201/32 dev eth0']);
    await client.check('iptables -A INPUT -d 192.0.2.201 -j DROP'.split(' '));
    const flooded = ['nat4', 'snat4', 'dr4', 'tun4'].map((name) => site.service(name));
    const eachSecond = (): void => {
      for (const { vip, port } of flooded)
        for (let count = 0; count < 12; count++)
          void site.sockets.ask(client, vip, port, { from: '192.0.2.201', timeoutMs: 1500 });
    };
    await site.knock(flooded, 35, { eachSecond });
    assert.deepEqual(site.troublesAtEnd, Object.fromEntries(flooded.map(({ name }) => [name, 'Degraded'])));
    assert.match(
      site.statusOf('nat4').message,
      /\(192\.0\.2\.201\)\. That address may be banned, or a proxy/,
    );
    assert.doesNotMatch(
      await site.network.director.check(['curl', '--silent', 'http://127.0.0.1:9441/metrics']),
      /^lvs_director_(virtual_service_outage|real_server_clients_failing)/m,
    );
    await site.knock(flooded, 70);
    assert.deepEqual(site.troublesAtEnd, {});
  });

  test('a slow scan of a port range is neither alarm nor proof, but clients of a closed port are a warning', async () => {
    const { client } = site.network;
    const added = [
      ['range', 'port: 9000, endPort: 9999', site.network.vip4(12)],
      ['sctp', 'port: 9000, protocol: SCTP', site.network.vip4(13)],
    ];
    const manifests = added.flatMap(([name, port, vip]) => [
      `${head('VirtualService', name)} { addresses: [{ ip: ${vip} }], ports: [{ ${port} }], ${name === 'range' ? 'portGrouping: Together, ' : ''}scheduler: rr }`,
      `${head('RealServer', name)} { virtualServiceRef: { name: ${name} }, addresses: [198.51.100.11] }`,
    ]);
    site.director.write('more.yaml', manifests.join('\n---\n'));
    await site.director.waitUntil('both are served', () => site.statusOf('sctp')?.addresses.length === 1);
    await sleep(3000);
    const knock = async (portAt: (second: number) => number): Promise<void> => {
      for (let second = 0; second < 25; second++) {
        void site.sockets.ask(client, added[0][2], portAt(second));
        void site.sockets.ask(client, added[1][2], 9000, { protocol: 'SCTP' });
        await sleep(1000);
      }
    };
    await knock((second) => 9100 + second);
    assert.deepEqual([site.troubles(), site.statusOf('range').provenBy], [{ sctp: 'Degraded' }, 'None']);
    await knock(() => 9000);
    assert.deepEqual(site.troubles(), { range: 'Degraded', sctp: 'Degraded' });
    assert.match(site.statusOf('sctp').message, /refused .* from 1 client \(192\.0\.2\.200\)/);
    assert.match(site.statusOf('range').message, /^Clients of 192\.0\.2\.162 arrive, but are refused/);
    site.director.remove('more.yaml');
    await site.director.waitUntil('both are gone', () => site.statusOf('sctp') === undefined);
  });

  test('with accept_local, an IPv4 server without the VIP is found before any client comes', async () => {
    await onServers([1, 2], () => direct('del', 4));
    await site.network.director.sysctl({ 'net/ipv4/conf/eth1/accept_local': 1 });
    await site.director.waitUntil('the probes fail', () => Object.keys(site.troubles()).length === 2);
    await site.director.waitUntil(
      'both are out',
      () => !site.statusOf('dr4').ready && !site.statusOf('tun4').ready,
    );
    assert.deepEqual(site.troubles(), { dr4: 'VipProbeFailed', tun4: 'VipProbeFailed' });
  });

  test('a full conntrack table shows on the director, which stays ready', async () => {
    const limit = '/proc/sys/net/netfilter/nf_conntrack_max';
    const usual = readFileSync(limit, 'utf8');
    const snat = site.service('snat4');
    // The kernel evicts entries of closed connections, but never those of open ones.
    for (let count = 0; count < 60; count++)
      await site.sockets.hold(site.network.client, snat.vip, snat.port);
    // A client gets in if an entry in the eight buckets after its own can be evicted. Many buckets make that rare.
    writeFileSync(limit.replace('max', 'buckets'), String(2 ** 18));
    writeFileSync(limit, '50');
    const failed = await site.knock([snat], 15);
    assert.ok(failed['snat4'] > 5, `${failed['snat4']} of 10 clients failed`);
    assert.equal(conditionOf('ClientsServed')?.reason, 'ConntrackFull');
    assert.equal(conditionOf('Ready')?.status, 'True');
    assert.match(site.statusOf('snat4').message, /nf_conntrack_max/);
    writeFileSync(limit, usual);
    await site.director.waitUntil(
      'it clears',
      () => conditionOf('ClientsServed')?.reason !== 'ConntrackFull',
    );
  });
});
