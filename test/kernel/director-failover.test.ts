import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, suite, test } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork, type DirectorHost, type LabNetwork } from '../lab/network.ts';
import { holdConnections, sendRequests, startRequests, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { conditionOf, readStatus, sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { AddressWatch, keepalivedPids } from './director-pair.ts';

/** Two directors share their virtual addresses: one has them, and the other takes over. */

const gateway = '198.51.100.254';
/** Of 20 requests a second: those that begin while the addresses move. The benchmark measures how long that is. */
const lostAtChange = 20;
const configurationFile = '/tmp/failover.yaml';
const configuration = `apiVersion: networking.lvs-operator.io/v1alpha1
kind: DirectorConfiguration
failover:
  directors: [192.0.2.1, 192.0.2.2]
  gatewayAddresses: [${gateway}]
`;

let network: LabNetwork;
let directors: LabDirector[];
let vip: string;
let vip6: string;
let watch: AddressWatch;

const manifest = (): string =>
  file(
    labPool,
    virtualService('web', vip, {
      addresses: [{ ip: vip }, { ip: vip6 }],
      ports: [
        { name: 'http', port: 80 },
        { name: 'echo', port: 7 },
      ],
    }),
    ...network.realServers.map(({ rip4, rip6 }) => realServer('web', [rip4, rip6])),
  );

/** The directors that have the address. */
function owners(ip = vip): LabDirector[] {
  const hosts = watch.owners(ip);
  return directors.filter((_, index) => hosts.some((host) => host === network.directors[index]));
}

async function untilOwned(by?: LabDirector): Promise<LabDirector> {
  const host = await watch.untilOwned(vip, by && hostOf(by));
  return directors[network.directors.indexOf(host)] ?? assert.fail();
}

function hostOf(one: LabDirector): DirectorHost {
  const host = network.directors[directors.indexOf(one)];
  assert.ok(host);
  return host;
}

const otherThan = (one: LabDirector): LabDirector => {
  const other = directors.find((director) => director !== one);
  assert.ok(other);
  return other;
};

before(async () => {
  network = await layOutNetwork({ realServers: 2, directors: 2 });
  vip = network.vip4(0);
  watch = new AddressWatch(network);
  vip6 = network.vip6(0);
  for (const server of network.realServers) await server.ip([`route replace default via ${gateway}`]);
  await startServers(network.realServers, { http: [80], echo: [7] });
  writeFileSync(configurationFile, configuration);
  directors = network.directors.map(
    (host) => new LabDirector(host, { 'web.yaml': manifest() }, ['--config', configurationFile]),
  );
  await Promise.all(directors.map((director) => director.start()));
});
after(async () => {
  watch.close();
  await network.remove();
});

suite('of two directors', () => {
  test('one has the addresses, of both families, and both say which', async () => {
    // The first master may yield to a director that finishes its start sooner.
    await until('the election is over', () =>
      directors.some((one) => conditionOf(one, 'Owner') === 'False Standby'),
    );
    const owner = await untilOwned();
    assert.deepEqual(owners(vip6), [owner]);
    assert.deepEqual(owners(gateway), [owner]);
    for (const { log } of directors) assert.doesNotMatch(log, /refused a change/);
    const reasonOf = (director: LabDirector) =>
      readStatus(director).conditions.find(({ type }) => type === 'Owner')?.reason;
    await until(
      'the status says so',
      () => reasonOf(owner) === 'Elected' && reasonOf(otherThan(owner)) === 'Standby',
    );
    const { answered } = await sendRequests(network.client, { host: vip, port: 80, count: 20 });
    assert.equal(answered, 20);
  });

  test('the other takes over when the first loses its power, and open connections go on', async (t) => {
    const owner = await untilOwned();
    const held = await holdConnections(network.client, { host: vip, port: 7, connections: 20, everyMs: 200 });
    await sleep(6000);
    const requests = await startRequests(network.client, { host: vip, port: 80, perSecond: 20 });
    await sleep(1000);
    await network.unplug(hostOf(owner));
    await sleep(5000);
    const counts = await requests.stop();
    const connections = await held.stop();
    t.diagnostic(JSON.stringify({ counts, connections }));
    assert.equal(connections.broken, 0);
    assert.ok(counts.failed <= lostAtChange, `${counts.failed} failed`);
  });

  test('one has them again when the cables are back, and it is the one that has served meanwhile', async () => {
    const owner = await untilOwned();
    await network.plugIn(hostOf(otherThan(owner)));
    await sleep(3000);
    assert.deepEqual(owners(), [owner]);
  });

  test('the other takes over when the director process is killed, and few requests notice', async () => {
    const owner = await untilOwned();
    const requests = await startRequests(network.client, { host: vip, port: 80, perSecond: 20 });
    await owner.kill();
    await untilOwned(otherThan(owner));
    await owner.start();
    await sleep(3000);
    assert.ok((await requests.stop()).failed <= lostAtChange);
    assert.deepEqual(owners(), [otherThan(owner)]);
  });

  test('one has them after keepalived was killed without a chance to clean up', async () => {
    const owner = await untilOwned();
    await owner.host.run(['kill', '-9', ...keepalivedPids(owner).map(String)]);
    await untilOwned(otherThan(owner));
    await until('keepalived runs again', () => keepalivedPids(owner).length === 2);
  });

  test('the last one keeps them when no director process is left, and clients are served', async () => {
    const owner = await untilOwned();
    for (const director of directors) await director.kill();
    const requests = await startRequests(network.client, { host: vip, port: 80, perSecond: 20 });
    // After a minute the kernel takes them off, and keepalived puts them back.
    await sleep(80_000);
    assert.equal((await requests.stop()).failed, 0);
    assert.equal(owners().length, 1);
    const { answered } = await sendRequests(network.client, { host: vip, port: 80, count: 20 });
    assert.equal(answered, 20);
    // Without the host that has them, no client is served: these answers came from there.
    await network.unplug(hostOf(owner));
    await network.unplug(hostOf(otherThan(owner)));
    const job = { host: vip, port: 80, count: 2, timeoutMs: 1000 };
    assert.equal((await sendRequests(network.client, job)).answered, 0);
  });

  test('cleanup takes the addresses off, and ends keepalived', async () => {
    for (const director of directors) {
      const { code, stderr } = await director.command(['cleanup', '--state-dir', director.stateDirectory]);
      assert.equal(code, 0, stderr);
    }
    await until('no host has them', () => owners().length === 0);
  });

  test('one that had them alone shares them, and has them alone again', async () => {
    const [first, second] = directors;
    assert.ok(first && second);
    for (const host of network.directors) await network.plugIn(host);
    // Alone, a director has no gateway address that moves.
    const answerBy = (router: string) =>
      Promise.all(network.realServers.map((server) => server.ip([`route replace default via ${router}`])));
    const isServed = async (): Promise<boolean> =>
      (await sendRequests(network.client, { host: vip, port: 80, count: 10, timeoutMs: 1000 })).failed === 0;
    const [head = ''] = configuration.split('failover:');
    writeFileSync(configurationFile, head);
    await answerBy(hostOf(first).inside.ip4);
    await first.start();
    await until('the first serves alone', isServed);
    await first.stop();
    writeFileSync(configurationFile, configuration);
    await Promise.all(directors.map((director) => director.start()));
    await until('keepalived runs on both', () =>
      directors.every((director) => keepalivedPids(director).length === 2),
    );
    await untilOwned();
    await answerBy(gateway);
    await until('the owner serves', isServed);
    await second.stop();
    await second.command(['cleanup', '--state-dir', second.stateDirectory]);
    await first.stop();
    writeFileSync(configurationFile, head);
    await first.start();
    await until('keepalived has ended', () => keepalivedPids(first).length === 0);
    await untilOwned(first);
    await answerBy(hostOf(first).inside.ip4);
    await until('clients are served', isServed);
  });
});
