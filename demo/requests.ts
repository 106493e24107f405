import { LabDirector } from '../test/lab/director-process.ts';
import { askRaw, request } from '../test/lab/http-client.ts';
import { layOutNetwork } from '../test/lab/network.ts';
import { LabSockets } from '../test/lab/sockets.ts';
import { LabSwitch } from '../test/lab/switch-process.ts';
import { startServers } from '../test/lab/traffic.ts';
import { labPool, realServer } from '../test/kernel/director-objects.ts';
import { startClients } from '../test/kernel/keep-alive-clients.ts';
import { backend, switchedService } from '../test/kernel/switch-objects.ts';
import { chapter, check, say, showEdit, showTable } from './screen.ts';

const switchPort = 8080;
const asked = 200;

/** Switches read requests behind an address: a canary grows, a session stays, and a switch leaves under traffic. */
export async function tellOfRequests(): Promise<void> {
  chapter('Requests instead of connections: a canary');
  const network = await layOutNetwork();
  const { client, realServers } = network;
  const vip = network.vip4(0);
  const [, , last] = realServers;
  if (last === undefined) throw new Error('the network has fewer than three real servers');
  await startServers(realServers, { http: [80] });
  const director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'shop.yaml': switchedService('shop', [vip], [network.director.inside.ip4], switchPort),
    'stable.yaml': backend('stable', ['198.51.100.11', '198.51.100.12']),
    'canary.yaml': backend('canary', ['198.51.100.13']),
    'route.yaml': siteText(vip, 100, 0),
  });
  const first = new LabSwitch(network.director, director.manifests);
  const second = new LabSwitch(last, director.manifests, ['--on-stop', 'finish']);
  await Promise.all([director.start(), first.start(), second.start()]);
  const serves = (ip: string) => (lines: readonly string[]) =>
    lines.some((line) => line.includes(`${ip}:${switchPort}`) && line.endsWith('-w 100'));
  await director.waitForTable('the first switch serves', serves(network.director.inside.ip4));
  director.write(
    'second.yaml',
    realServer('shop', last.rip4, { ports: [{ name: 'http', port: switchPort }] }),
  );
  await director.waitForTable('the second switch serves', serves(last.rip4));
  say(`  client ──► director ──► two switches ──► server1 and server2 are stable, server3 is the canary`);

  const sockets = new LabSockets();
  const ask = (...headers: readonly string[]) =>
    askRaw(sockets, client, { vip }, request('/', 'shop.example.org', ...headers));
  const countCanary = async (): Promise<number> => {
    let canary = 0;
    for (let sent = 0; sent < asked; sent++) if ((await ask()).body === 'server3') canary++;
    return canary;
  };
  const clients = startClients(() => sockets.connect(client, vip, 80), { count: 3 });
  const byHeader = await ask('X-Canary: always');
  check('a tester asks with the header X-Canary, and gets the canary', byHeader.body === 'server3');
  const visit = await ask();
  const cookie = visit.headers.get('set-cookie')?.split(';')[0] ?? '';

  const rows: (readonly (string | number)[])[] = [];
  let before = 0;
  for (const share of [10, 50, 100]) {
    showEdit('route.yaml', [`  weight: ${before}`], [`  weight: ${share}`]);
    const follow = [first, second].map((each) => [each, each.log.length] as const);
    director.write('route.yaml', siteText(vip, 100 - share, share));
    await Promise.all(follow.map(([each, from]) => each.waitForLog(/HAProxy has the routes/, from)));
    const canary = await countCanary();
    rows.push([`${share} %`, canary]);
    check(`the canary gets about ${share} %`, Math.abs(canary / asked - share / 100) < 0.12);
    before = share;
  }
  showTable(['share of the canary', `of ${asked} requests`], rows);
  const returned = new Set<string>();
  for (let sent = 0; sent < 20; sent++) returned.add((await ask(`Cookie: ${cookie}`)).body);
  check(
    `a session that began before is still at ${visit.body}`,
    returned.size === 1 && returned.has(visit.body),
  );

  say();
  say('  One of the two switches leaves:');
  const drained = { ports: [{ name: 'http', port: switchPort }], state: 'Drained' };
  showEdit('second.yaml', [], ['  state: Drained']);
  director.write('second.yaml', realServer('shop', last.rip4, drained));
  await director.waitForTable('it gets no new connections', (lines) => !serves(last.rip4)(lines));
  await second.stop();
  const { answered, failures } = await clients.stop();
  const failed = Object.values(failures).reduce((sum, count) => sum + count, 0);
  say(`  requests during all of this: ${answered}, failed: ${failed}`);
  check('no request failed', failed === 0 && answered > asked);
  sockets.close();
  await first.stop();
  await director.stop();
  await network.remove();
}

/** A Gateway whose clients keep their servers, and a route with a canary. */
function siteText(vip: string, stable: number, canary: number): string {
  const backend = (name: string) => `{ group: networking.lvs-operator.io, kind: RealServer, name: ${name} }`;
  const weighted = (name: string, weight: number) => backend(name).replace(' }', `, weight: ${weight} }`);
  return `
apiVersion: networking.lvs-operator.io/v1alpha1
kind: BalancingPolicy
metadata: { name: sessions }
spec: { requests: { persistence: {} } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: site }
spec:
  addresses: [{ value: ${vip} }]
  listeners: [{ name: http, port: 80, protocol: HTTP }]
  infrastructure:
    parametersRef: { group: networking.lvs-operator.io, kind: BalancingPolicy, name: sessions }
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: { name: site }
spec:
  parentRefs: [{ name: site }]
  rules:
    - matches: [{ headers: [{ name: x-canary, value: always }] }]
      backendRefs: [${backend('canary')}]
    - backendRefs: [${weighted('stable', stable)}, ${weighted('canary', canary)}]
`;
}
