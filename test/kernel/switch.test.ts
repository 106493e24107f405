import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { LabDirector, productFile } from '../lab/director-process.ts';
import { askRaw, request } from '../lab/http-client.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { LabSwitch } from '../lab/switch-process.ts';
import { startServers, type RunningServer } from '../lab/traffic.ts';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';
import { startClients } from './keep-alive-clients.ts';
import { backend, backendRef, httpRoute, switchedService } from './switch-objects.ts';

const port = { ports: [{ name: 'http', port: 8080 }] };
const leaving = '198.51.100.13';

let network: LabNetwork;
let servers: RunningServer[];
let director: LabDirector;
let lvsSwitch: LabSwitch;
const sockets = new LabSockets();

before(async () => {
  network = await layOutNetwork();
  servers = await startServers(network.realServers, { http: [80] });
  const [first] = network.realServers;
  assert.ok(first !== undefined);
  await sockets.serve(first, 'TCP', 81, { onConnection: echoHeaders });
  const { ip4, ip6 } = network.director.inside;
  director = new LabDirector(network.director, {
    'pool.yaml': labPool,
    'web.yaml': switchedService('web', [network.vip4(0), network.vip6(0)], [ip4, ip6], 8080, {
      // Only a drain may spare the clients of a switch that leaves.
      ignoredClientFaults: ['ConnectionsRefused'],
    }),
    'one.yaml': backend('one', ['198.51.100.11']),
    'two.yaml': backend('two', ['198.51.100.12']),
    'both.yaml': backend('both', ['198.51.100.11', '198.51.100.12']),
    'checked.yaml': backend('checked', ['198.51.100.11', '198.51.100.12'], 80, {
      healthCheck: { http: {}, intervalSeconds: 1, timeoutSeconds: 1 },
    }),
    'echo.yaml': backend('echo', ['198.51.100.11'], 81),
    'route.yaml': httpRoute('site', 'web', [
      { matches: [{ path: { value: '/two' } }], backendRefs: [backendRef('two')] },
      { matches: [{ path: { value: '/both' } }], backendRefs: [backendRef('both')] },
      { matches: [{ path: { value: '/checked' } }], backendRefs: [backendRef('checked')] },
      { matches: [{ path: { value: '/echo' } }], backendRefs: [backendRef('echo')] },
      { backendRefs: [backendRef('one')] },
    ]),
  });
  lvsSwitch = new LabSwitch(network.director, director.manifests);
  await Promise.all([director.start(), lvsSwitch.start()]);
  // Each family has its own check.
  for (const server of [`${ip4}:8080`, `[${ip6}]:8080`])
    await director.waitForTable(`the switch listens on ${server}`, (lines) =>
      lines.some((line) => line.includes(server) && line.endsWith('-w 100')),
    );
});

after(async () => {
  sockets.close();
  await lvsSwitch.stop();
  await director.stop();
  await network.remove();
});

function echoHeaders(socket: Socket): void {
  socket.once('data', (head) =>
    socket.end(
      `HTTP/1.1 200 OK\r\nContent-Length: ${head.length}\r\nConnection: close\r\n\r\n${head.toString()}`,
    ),
  );
}

const ask = async (path: string, vip = network.vip4(0)) =>
  (await askRaw(sockets, network.client, { vip }, request(path))).body;
/** Returns when each of these servers has answered. */
const askUntil = async (path: string, servers: readonly string[]): Promise<void> => {
  const missing = new Set(servers);
  while (missing.size > 0) missing.delete(await ask(path));
};
const clientsOf = (path: string, options = {}) =>
  startClients(() => sockets.connect(network.client, network.vip4(0), 80), { path, ...options });

describe('a switch on the director', () => {
  it('sends requests to real servers by their path, by IPv4 and IPv6', async () => {
    for (const vip of [network.vip4(0), network.vip6(0)]) {
      assert.equal(await ask('/', vip), 'server1');
      assert.equal(await ask('/two/x', vip), 'server2');
      assert.equal(await ask('/twofold', vip), 'server1');
    }
  });

  it('serves both families after a reload', async () => {
    const from = lvsSwitch.log.length;
    const matches = [{ headers: [{ name: 'x-new', value: 'yes' }] }];
    director.write('new.yaml', httpRoute('new', 'web', [{ matches, backendRefs: [backendRef('two')] }]));
    await lvsSwitch.waitForLog(/HAProxy has the routes +change=Reload/, from);
    for (const vip of [network.vip4(0), network.vip6(0)]) {
      const { body } = await askRaw(sockets, network.client, { vip }, request('/', undefined, 'X-New: yes'));
      assert.equal(body, 'server2');
    }
  });

  it('tells servers the address of the client', async () => {
    assert.match(await ask('/echo'), /^x-forwarded-for: 192\.0\.2\.200\r$/m);
    assert.match(await ask('/echo', network.vip6(0)), /^x-forwarded-for: 2001:db8:c::c8\r$/m);
  });

  it('serves on while its process is dead, and another one takes over', async () => {
    const clients = clientsOf('/');
    await lvsSwitch.kill();
    assert.equal(await ask('/'), 'server1');
    const from = lvsSwitch.log.length;
    await lvsSwitch.start();
    assert.doesNotMatch(lvsSwitch.log.slice(from), /HAProxy has the routes/);
    assert.deepEqual((await clients.stop()).failures, {});
  });

  it('sends nothing to a real server that fails its check', async () => {
    await askUntil('/checked', ['server1', 'server2']);
    const from = lvsSwitch.log.length;
    // It accepts connections and never answers, so no request could be repeated in time.
    servers[0]?.freeze();
    await lvsSwitch.waitForLog(/fails its check[^]*HAProxy has the routes/, from);
    for (let sent = 0; sent < 10; sent++) assert.equal(await ask('/checked'), 'server2');
    servers[0]?.thaw();
    await lvsSwitch.waitForLog(/passes its check again[^]*HAProxy has the routes/, from);
    await askUntil('/checked', ['server1', 'server2']);
  });
});

it('ends the requests of a drained server when its time is over, and no others', async () => {
  const beginning = 'HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nbegun';
  for (const host of network.realServers.slice(0, 2))
    await sockets.serve(host, 'TCP', 82, {
      onConnection: (socket) => socket.once('data', () => socket.write(beginning)),
    });
  const vip = network.vip4(1);
  const own = [network.director.inside.ip4];
  director.write('short.yaml', switchedService('short', [vip], own, 8081, { drain: { timeoutSeconds: 1 } }));
  director.write('staying.yaml', backend('staying', ['198.51.100.11'], 82));
  director.write('going.yaml', backend('going', ['198.51.100.12'], 82));
  director.write(
    'short-route.yaml',
    httpRoute('short', 'short', [
      { matches: [{ path: { value: '/going' } }], backendRefs: [backendRef('going')] },
      { backendRefs: [backendRef('staying')] },
    ]),
  );
  const begin = (path: string) =>
    until(`a response to ${path} begins`, async () => {
      const socket = sockets.connect(network.client, vip, 80);
      const heard = new Promise<string>((resolve) => {
        socket.once('data', (data) => resolve(data.toString())).on('close', () => resolve(''));
      });
      socket.write(request(path));
      if ((await heard).endsWith('begun')) return socket;
      socket.destroy();
      return false;
    });
  const [staying, going] = [await begin('/'), await begin('/going')];
  const from = lvsSwitch.log.length;
  const closed = once(going, 'close');
  director.write('going.yaml', backend('going', ['198.51.100.12'], 82, { state: 'Drained' }));
  await closed;
  await lvsSwitch.waitForLog(
    /their last requests have ended +realServers=198\.51\.100\.12:82 +requests=1/,
    from,
  );
  assert.ok(!staying.destroyed);
  staying.destroy();
  for (const name of ['short', 'short-route', 'staying', 'going']) director.remove(`${name}.yaml`);
});

describe('what a switch does', () => {
  it('counts a bad request as 4xx, and no health check of a director', async () => {
    const countErrors = async () => {
      // Longer than the switch keeps its counters, and than a director waits between two checks.
      await sleep(15_000);
      const { body } = await askRaw(
        sockets,
        network.director,
        { vip: '127.0.0.1', port: 9442 },
        request('/metrics'),
      );
      return Number(/^lvs_switch_requests_total\{.*web port 80",code="4xx"\} (\d+)/m.exec(body)?.[1]);
    };
    const before = await countErrors();
    const healthCheck = { tcp: {}, intervalSeconds: 1, timeoutSeconds: 1 };
    const checked = realServer('probed', network.director.inside.ip4, { ...port, healthCheck });
    director.write('probed.yaml', file(virtualService('probed', network.vip4(9)), checked));
    await askRaw(sockets, network.client, { vip: network.vip4(0) }, 'no request\r\n\r\n');
    assert.equal(await countErrors(), before + 1);
    assert.ok(
      (await director.table()).some(
        (line) => line.includes(`${network.vip4(9)}:80 -r`) && line.endsWith('-w 100'),
      ),
    );
    director.remove('probed.yaml');
  });

  it('is in its metrics and in its status', async () => {
    await ask('/two/x');
    const { body } = await askRaw(
      sockets,
      network.director,
      { vip: '127.0.0.1', port: 9442 },
      request('/metrics'),
    );
    assert.match(body, /^lvs_switch_ready 1$/m);
    assert.match(
      body,
      /^lvs_switch_requests_total\{listener="VirtualService default\/web port 80",code="2xx"\} [1-9]/m,
    );
    assert.match(
      body,
      /^lvs_switch_backend_requests_total\{backend="RealServer default\/two:80",code="2xx"\} [1-9]/m,
    );
    const status = await network.director.check([
      process.execPath,
      productFile,
      'status',
      '--state-dir',
      lvsSwitch.stateDirectory,
    ]);
    assert.match(status, /^Switch, running/);
    assert.match(status, /^RealServer default\/two:80 +1 /m);
  });
});

describe('a switch that leaves', () => {
  /** Another one, on a host of its own. */
  async function join(): Promise<LabSwitch> {
    const host = network.realServers[2];
    assert.ok(host !== undefined);
    const second = new LabSwitch(host, director.manifests, ['--on-stop', 'finish']);
    await second.start();
    director.write('second.yaml', realServer('web', leaving, port));
    await director.waitForTable('the second switch serves', (lines) =>
      lines.some((line) => line.includes(`${leaving}:8080`) && line.endsWith('-w 100')),
    );
    return second;
  }

  it('loses no request if it is drained before', async () => {
    const second = await join();
    const clients = clientsOf('/');
    await sleep(300);
    director.write('second.yaml', realServer('web', leaving, { ...port, state: 'Drained' }));
    await director.waitForTable('it gets no new connections', (lines) =>
      lines.every((line) => !line.includes(`${leaving}:8080`) || line.endsWith('-w 0')),
    );
    await second.stop();
    await sleep(1000);
    const { answered, failures } = await clients.stop();
    console.log(`${answered} requests answered`);
    assert.deepEqual(failures, {});
    director.remove('second.yaml');
  });

  it('loses some if it just ends', async () => {
    const second = await join();
    const clients = clientsOf('/');
    await sleep(300);
    await second.stop();
    await sleep(1000);
    assert.notDeepEqual((await clients.stop()).failures, {});
  });
});
