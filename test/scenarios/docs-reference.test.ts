/** The output that the reference shows for a standalone host is that of a director in the same state. */
import { writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { assertShown, findExchanges } from '../docs/transcript.ts';
import { configFlags, sleep } from '../kernel/director-eyes.ts';
import { file, objectText, realServer, virtualService } from '../kernel/director-objects.ts';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork } from '../lab/network.ts';
import { holdConnections, startServers } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { runCommand } from '../unit/cli/run-command.ts';

const commands = 'docs/reference/commands.md';
const vip = '192.0.2.10';
const rips = ['198.51.100.11', '198.51.100.12', '198.51.100.13'];
const pool = objectText('AddressPool', 'public', {
  addresses: [vip],
  namespaces: ['*'],
  realServerCIDRs: ['198.51.100.0/24'],
  announce: { l2: {} },
});

/** Starts servers, and the directors lb-1, lb-2 and so on. The first one becomes the master. */
async function startSite(t: TestContext, spec: object, realServers: number, directorCount = 1) {
  const network = await layOutNetwork({ realServers, directors: directorCount });
  const servers = await startServers(network.realServers, { http: [80] });
  const manifests = {
    'web.yaml': file(virtualService('web', vip, { ...spec }), pool),
    ...Object.fromEntries(rips.slice(0, realServers).map((rip) => [`${rip}.yaml`, realServer('web', rip)])),
  };
  const failover = { directors: network.directors.map(({ uplink }) => uplink.ip4) };
  const directors = network.directors.map((host, index) => {
    const spawn = host.spawn.bind(host);
    const rename = `echo lb-${index + 1} >/proc/sys/kernel/hostname && exec "$@"`;
    host.spawn = (argv, options) => spawn(['unshare', '--uts', 'sh', '-c', rename, 'sh', ...argv], options);
    return new LabDirector(host, manifests, directorCount > 1 ? configFlags({ failover }) : []);
  });
  t.after(async () => {
    for (const director of directors) await director.stop();
    await network.remove();
  });
  for (const director of directors) {
    await director.start();
    await sleep(8000);
  }
  return { network, servers, directors };
}

/** Leaves out durations, rates and the size of a sample. */
const withoutFigures = (text: string) =>
  text
    .replaceAll(/\b\d+m?s\b/g, 'TIME')
    .replaceAll(/[\d.]+ k?bit\/s/g, 'RATE')
    .replaceAll(/from \d+ clients/g, 'from N clients');

async function expectOutput(director: LabDirector, page: string, heading: string): Promise<void> {
  for (const { command, shown } of findExchanges(page, heading)) {
    const [line = '', lineCount] = command.split(' | head -n ');
    const isShown = async () => {
      const { stdout } = await runCommand([
        ...line.split(' ').slice(1),
        '--state-dir',
        director.stateDirectory,
      ]);
      const lines = stdout.replaceAll(director.manifests, '/etc/lvs-operator/manifests').split('\n');
      const output = lines.slice(0, Number(lineCount ?? Infinity)).join('\n');
      return assertShown({ command, shown: withoutFigures(shown) }, withoutFigures(output));
    };
    await until(`the output is that of ${page}`, isShown, {
      intervalMs: 2000,
      timeoutMs: 20_000,
      retriesErrors: true,
    });
  }
}

test('the status of a backup, while a server fails its check', async (t) => {
  const spec = {
    healthCheck: { http: { path: '/healthz' } },
    forwarding: { method: 'NAT', sourceNAT: true },
  };
  const { servers, directors } = await startSite(t, spec, 3, 2);
  servers[0].answer({ status: 404 });
  await sleep(10_000);
  // The command runs in this process, and names its host in the first line.
  writeFileSync('/proc/sys/kernel/hostname', 'lb-2');
  await expectOutput(directors[1], commands, 'The status of a host');
});

test('a service with a failing and a draining server', async (t) => {
  const { network, servers, directors } = await startSite(t, { healthCheck: { tcp: {} } }, 3);
  await holdConnections(network.client, { host: vip, port: 80, connections: 6, everyMs: 500, http: true });
  await sleep(15_000);
  servers[0].kill();
  directors[0].remove(`${rips[1]}.yaml`);
  await sleep(8000);
  await expectOutput(directors[0], commands, 'Inspect one object');
});

test('a service whose servers have lost their route to the clients', async (t) => {
  const { network, directors } = await startSite(t, { healthCheck: { tcp: {} } }, 2);
  const { client, realServers } = network;
  const clients = Array.from({ length: 14 }, (_, index) => `192.0.2.${101 + index}`);
  await client.ip(clients.map((ip) => `address add ${ip}/24 dev eth0`));
  const knock = `curl --silent --max-time 5 --interface $ip http://${vip}/ & sleep 0.7`;
  const visitAll = () => client.run(['sh', '-c', `for ip in ${clients.join(' ')}; do ${knock}; done`]);
  // The service is only degraded unless the clients that fail have been served before.
  await visitAll();
  for (const server of realServers) await server.ip(['route replace default via 198.51.100.99']);
  for (let round = 0; round < 4; round++) await visitAll();
  await expectOutput(directors[0], 'docs/reference/clients.md', 'When checks pass but clients fail');
});
