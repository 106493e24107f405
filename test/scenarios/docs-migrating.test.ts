/** The steps of docs/hosts/migrate-from-keepalived.md, as they are written, under traffic. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { hasOwnerFlag } from '#ipvs';
import { blocksOf, commandsOf } from '../docs/pages.ts';
import { assertShown, isTranscript, listExchanges } from '../docs/transcript.ts';
import { Eyes, sleep } from '../kernel/director-eyes.ts';
import { AddressWatch } from '../kernel/director-pair.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { holdConnections, startRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { TypingHost } from './typing-host.ts';

const [natVip, drVip, gateway] = ['192.0.2.10', '2001:db8:c::10', '198.51.100.254'];
const addresses = [natVip, drVip, gateway];
let network: LabNetwork;

function stepsOf(heading: string) {
  const blocks = blocksOf('docs/hosts/migrate-from-keepalived.md').filter(
    (block) => block.heading === heading,
  );
  assert.ok(blocks.length > 0, heading);
  return blocks.map((block) => ({
    label: block.label ?? '',
    lines: isTranscript(block) ? [] : commandsOf(block),
    exchanges: listExchanges(block.text),
  }));
}

async function follow(
  steps: ReturnType<typeof stepsOf>,
  hosts: Record<string, readonly TypingHost[]>,
): Promise<void> {
  for (const { label, lines, exchanges } of steps) {
    for (const host of hosts[label] ?? assert.fail(`no host is "${label}"`)) {
      for (const exchange of exchanges) assertShown(exchange, await host.type(exchange.command));
      for (const line of lines) {
        if (line.endsWith(' status')) await sleep(6000);
        await host.type(line);
      }
    }
    // A reader changes terminals, and the programs have time to do harm.
    await sleep(8000);
  }
}

/** @returns a function that ends the traffic, and lists what failed */
async function startTraffic(
  vips: readonly string[],
  kind: 'requests' | 'connections',
): Promise<() => Promise<string[]>> {
  const job = { port: 80, longestMs: 600_000 };
  const running = await Promise.all(
    vips.map(async (host) =>
      kind === 'requests'
        ? startRequests(network.client, { ...job, host, perSecond: 2, timeoutMs: 900 })
        : holdConnections(network.client, { ...job, host, port: 7, connections: 4, everyMs: 2000 }),
    ),
  );
  return async () => {
    const counts = await Promise.all(running.map(async (traffic) => traffic.stop()));
    for (const one of counts) assert.ok(('sent' in one ? one.sent : one.messages) > 8, JSON.stringify(one));
    return counts.flatMap((one, index) => {
      // A connection whose packets are dropped does not break, but falls silent.
      const isSilent = 'longestGapMs' in one && one.longestGapMs > 6000;
      return isSilent || Object.keys(one.failures).length > 0
        ? [`${vips[index]}: ${JSON.stringify(one)}`]
        : [];
    });
  };
}

async function layOut(directors: 1 | 2): Promise<void> {
  network = await layOutNetwork({ realServers: 2, directors });
  await startServers(network.realServers, { http: [80], echo: [7] });
  for (const server of network.realServers) {
    await server.prepareForDirectReturn([drVip]);
    await server.ip([`route replace default via ${gateway}`]);
  }
}

function keepalivedConf(priority: number): string {
  const service = (vip: string, port: number, kind: string, rip: string): string => `
virtual_server ${vip} ${port} {
  delay_loop 5
  lb_algo wrr
  lb_kind ${kind}
  protocol TCP
${[1, 2].map((n) => `  real_server ${rip}${n} ${port} {\n    weight ${n}\n    TCP_CHECK {\n      connect_timeout 2\n    }\n  }`).join('\n')}
}`;
  return `global_defs {
  router_id lb${priority}
  lvs_sync_daemon eth1 VI_1
}
vrrp_instance VI_1 {
  state BACKUP
  nopreempt
  interface eth0
  virtual_router_id 51
  priority ${priority}
  virtual_ipaddress {
    ${natVip}/24 label eth0:1
    ${gateway}/24 dev eth1
  }
  virtual_ipaddress_excluded {
    ${drVip}/64
  }
}
${[80, 7].map((port) => service(natVip, port, 'NAT', '198.51.100.1') + service(drVip, port, 'DR', '2001:db8:5::1')).join('')}
`;
}

describe('a keepalived pair', () => {
  let first: TypingHost;
  let second: TypingHost;
  let watch: AddressWatch;
  let endConnections: () => Promise<string[]>;
  const roles = (master: TypingHost, standby: TypingHost) => ({
    'on each director': [master, standby],
    'on the master': [master],
    'on the backup': [standby],
  });
  const assertHeldBy = ({ host }: TypingHost): void => {
    for (const ip of addresses)
      assert.deepEqual(watch.owners(ip), [host], `${ip}\n${first.log}\n${second.log}`);
  };

  before(async () => {
    await layOut(2);
    [first, second] = network.directors.map((host) => new TypingHost(host)) as [TypingHost, TypingHost];
    watch = new AddressWatch(network);
    for (const [index, host] of [first, second].entries()) {
      host.write('/etc/keepalived/keepalived.conf', keepalivedConf(150 - 50 * index));
      await host.type('systemctl enable --now keepalived');
      await watch.untilOwned(natVip, first.host);
    }
    await sleep(5000);
    endConnections = await startTraffic([natVip, drVip], 'connections');
  });
  after(async () => {
    watch.close();
    await network.remove();
  });

  it('is taken over without a failed request', async () => {
    const endRequests = await startTraffic([natVip, drVip], 'requests');
    await follow(stepsOf('Take over a keepalived pair'), roles(first, second));
    assert.deepEqual(await endRequests(), [], first.log);
    assertHeldBy(first);
  });

  it('then fails over with all its addresses', async () => {
    await first.type('lvs-operator drain director');
    await watch.untilOwned(natVip, second.host);
    await sleep(3000);
    assertHeldBy(second);
  });

  it('goes back without a failed request, and has lost no connection', async () => {
    const endRequests = await startTraffic([natVip, drVip], 'requests');
    const steps = stepsOf('Go back to keepalived');
    await follow(steps.slice(0, -1), roles(second, first));
    await sleep(60_000);
    await follow(steps.slice(-1), roles(second, first));
    assert.deepEqual([await endRequests(), await endConnections()], [[], []], second.log);
    assertHeldBy(second);
    assert.doesNotMatch(await second.type('ip -o address show dev lo; iptables-save'), /192\.0\.2|2001|LVS/);
  });

  it('control: requests fail if keepalived is stopped instead of killed', async () => {
    const endRequests = await startTraffic([natVip], 'requests');
    await first.type('systemctl disable --now keepalived');
    await second.type('systemctl disable --now keepalived');
    await second.type('systemctl enable --now lvs-operator-director');
    await sleep(5000);
    assert.notDeepEqual(await endRequests(), []);
  });
});

describe('a table of ipvsadm', () => {
  let director: TypingHost;
  let eyes: Eyes;
  const listOwners = (): boolean[] => [...eyes.table().values()].map(({ config }) => hasOwnerFlag(config));

  before(async () => {
    await layOut(1);
    director = new TypingHost(network.director);
    eyes = new Eyes(network.director);
    await network.director.ip([
      `address add ${natVip}/24 dev eth0`,
      `address add ${drVip}/64 dev eth0 nodad`,
      `address add ${gateway}/24 dev eth1`,
    ]);
    const rules = [80, 7].flatMap((port) => [
      `-A -t ${natVip}:${port} -s wrr`,
      `-A -t [${drVip}]:${port} -s rr -p 600`,
      ...network.realServers.flatMap(({ rip4, rip6, number }) => [
        `-a -t ${natVip}:${port} -r ${rip4} -m -w ${number}`,
        `-a -t [${drVip}]:${port} -r [${rip6}]:${port} -g`,
      ]),
    ]);
    await network.director.check(['ipvsadm', '-R'], { input: `${rules.join('\n')}\n` });
  });
  after(async () => {
    eyes.close();
    await network.remove();
  });

  it('is taken over and given back unchanged, without a failed request or a lost connection', async () => {
    const table = eyes.tableLines();
    const ends = [
      await startTraffic([natVip, drVip], 'connections'),
      await startTraffic([natVip, drVip], 'requests'),
    ];
    await follow(stepsOf('Take over an IPVS table'), { 'on the director': [director] });
    assert.deepEqual(listOwners(), [true, true, true, true], director.log);
    await follow(stepsOf('Go back to ipvsadm'), { 'on the director': [director] });
    for (const end of ends) assert.deepEqual(await end(), [], director.log);
    assert.deepEqual(eyes.tableLines(), table);
  });

  it('control: requests fail and connections are lost without --keep-serving', async () => {
    await director.type('systemctl enable --now lvs-operator-director');
    await until('the table is adopted', () => listOwners().every(Boolean));
    const ends = [await startTraffic([natVip], 'connections'), await startTraffic([natVip], 'requests')];
    await sleep(5000);
    const steps = stepsOf('Go back to ipvsadm').map(({ lines, ...step }) => ({
      ...step,
      lines: lines.map((line) => line.replace(' --keep-serving', '')),
    }));
    await follow(steps, { 'on the director': [director] });
    for (const end of ends) assert.notDeepEqual(await end(), []);
  });
});
