import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import http2 from 'node:http2';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import { sendCommand } from '../../src/l7/switch/haproxy/command-socket.ts';
import { readCounters } from '../../src/l7/switch/haproxy/counters.ts';
import { findTakenPorts } from '../../src/l7/switch/haproxy/taken-ports.ts';
import { until } from '../support/until.ts';
import { askByHttp2, startClients } from './keep-alive-clients.ts';
import { SwitchRig, route, serverRef, type Echo } from './switch-rig.ts';

let rig: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(4);
});
after(() => rig.stop());

const path = (value: string) => ({ matches: [{ path: { value } }] });
const to = (server: number, value = '/') => ({ ...path(value), backendRefs: [serverRef(server)] });
const serverOf = async (asked: string) => (await rig.ask({ path: asked })).echo?.server;

describe('a running HAProxy', () => {
  it('takes new hosts, paths, servers and shares without a reload: HTTPRouteWeight', async () => {
    assert.equal(await rig.apply([route('site', [to(1)])]), 'Start');
    assert.equal(await rig.apply([route('site', [to(1), to(2, '/two')])]), 'Live');
    assert.equal(await serverOf('/two'), 2);
    assert.equal(
      await rig.apply([route('site', [to(3)], ['www.example.org']), route('other', [to(4)])]),
      'Live',
    );
    assert.deepEqual(
      [await serverOf('/two'), (await rig.ask({ path: '/', host: 'b.org' })).echo?.server],
      [3, 4],
    );
    const shared = {
      backendRefs: [serverRef(1, { weight: 70 }), serverRef(2, { weight: 30 }), serverRef(3, { weight: 0 })],
    };
    assert.equal(await rig.apply([route('site', [shared])]), 'Live');
    const counts = [0, 0, 0, 0];
    for (let sent = 0; sent < 500; sent++) {
      const server = (await serverOf('/')) ?? 0;
      counts[server] = (counts[server] ?? 0) + 1;
    }
    // Five standard deviations.
    assert.ok(Math.abs((counts[1] ?? 0) - 350) < 52, `${counts[1]} of 500 at 70 %`);
    assert.equal((counts[1] ?? 0) + (counts[2] ?? 0), 500);
    assert.equal(await rig.apply([route('site', [shared])]), 'Nothing');
  });

  it('is up to date without any listener, as after an install', async (t) => {
    const fresh = await SwitchRig.start(1);
    t.after(() => fresh.stop());
    assert.equal(await fresh.apply([], { isEmpty: true }), 'Start');
    assert.equal(await fresh.apply([], { isEmpty: true }), 'Nothing');
    assert.equal(await fresh.apply([route('site', [to(1)])]), 'Reload');
    assert.equal((await fresh.ask({ path: '/' })).echo?.server, 1);
  });

  it('counts requests and servers for each backend', async () => {
    await rig.apply([route('site', [to(1, '/counted')])]);
    const ownNumber =
      rig.desired?.allocations.findIndex(({ name }) => name === 'RealServer default/server-1:80') ?? 0;
    const read = async () => (await readCounters(rig.socket)).backends.get(ownNumber + 1);
    const before = await read();
    for (let sent = 0; sent < 5; sent++) assert.equal(await serverOf('/counted'), 1);
    const after = await read();
    assert.equal((after?.answers['2xx'] ?? 0) - (before?.answers['2xx'] ?? 0), 5);
    assert.deepEqual([after?.realServers, typeof after?.responseMs], [1, 'number']);
  });

  it('needs a reload for a new condition, and none for another route with the same', async () => {
    const canary = (name: string, host: string, server: number) =>
      route(
        name,
        [
          { matches: [{ headers: [{ name: 'canary', value: 'yes' }] }], backendRefs: [serverRef(server)] },
          to(1),
        ],
        [host],
      );
    assert.equal(await rig.apply([canary('a', 'a.org', 2)]), 'Reload');
    assert.equal(await rig.apply([canary('a', 'a.org', 3), canary('b', 'b.org', 4)]), 'Live');
    const ask = async (host: string, headers = {}) =>
      (await rig.ask({ path: '/', host, headers })).echo?.server;
    assert.deepEqual(
      [await ask('a.org'), await ask('a.org', { canary: 'yes' }), await ask('b.org', { canary: 'yes' })],
      [1, 3, 4],
    );
  });

  it('takes a path with ";" as a path', async () => {
    const hostile = '/a;show';
    assert.equal(await rig.apply([route('site', [to(1)])]), 'Reload');
    assert.equal(await rig.apply([route('site', [to(1), to(2, hostile)])]), 'Live');
    assert.equal(await serverOf(`${hostile}/x`), 2);
    // In a command instead of a payload, it begins another command.
    const answer = await sendCommand(rig.socket, `add map routes.map p/x${hostile} info`);
    assert.match(answer, /Uptime/);
  });

  it('takes a thousand routes at once', async () => {
    const names = Array.from({ length: 1000 }, (_, index) => `host-${index}.example.org`);
    const routes = names.map((name, index) =>
      route(`r${index}`, [to((index % 4) + 1, `/${'x'.repeat(50)}`)], [name]),
    );
    assert.equal(await rig.apply(routes), 'Live');
    for (const index of [0, 499, 999]) {
      const { echo } = await rig.ask({ path: `/${'x'.repeat(50)}`, host: names[index] ?? '' });
      assert.equal(echo?.server, (index % 4) + 1);
    }
    // As one payload, most of them would be lost.
    const entries = names.map((name) => `h/9/${name} ${'y'.repeat(20)}`);
    await sendCommand(rig.socket, 'add map routes.map', entries).catch(() => {});
    const shown = await sendCommand(rig.socket, 'show map routes.map');
    assert.ok(!shown.includes('h/9/host-999.example.org'));
  });

  it('has an old worker as long as a client of it', async () => {
    await rig.apply([route('site', [to(1)])]);
    const lasting = rig.ask({ path: '/?delay=2000' });
    await new Promise((resolve) => setTimeout(resolve, 200));
    assert.equal(await rig.countOldWorkers(), 0);
    const filters = [
      { type: 'RequestHeaderModifier', requestHeaderModifier: { set: [{ name: 'n', value: 'new' }] } },
    ];
    // The client would lose its connection with its agent.
    await rig.apply([route('site', [{ ...to(1), filters }])], { keepsClients: true });
    assert.equal(await rig.countOldWorkers(), 1);
    assert.equal((await lasting).echo?.server, 1);
    await until('no old worker is left', async () => (await rig.countOldWorkers()) === 0);
  });

  it('keeps its routes if a configuration is refused', async () => {
    await rig.apply([route('site', [to(3)])]);
    await assert.rejects(
      rig.apply([route('site', [to(1)])], { lines: ['nonsense'] }),
      /HAProxy refuses its configuration.*nonsense/,
    );
    assert.equal(await serverOf('/'), 3);
  });

  it('gets a server back that another program has drained', async () => {
    const routes = [route('site', [to(1)])];
    await rig.apply(routes);
    const index = rig.desired?.allocations.findIndex(({ key }) => key !== undefined) ?? 0;
    await sendCommand(rig.socket, `set server b${index + 1}/s1 state drain`);
    assert.equal(await serverOf('/'), undefined);
    assert.equal(await rig.apply(routes), 'Live');
    assert.equal(await serverOf('/'), 1);
  });

  it('takes commands again when the file of its socket is lost, as after a reload that has failed', async () => {
    await rig.apply([route('site', [to(1)])]);
    rmSync(rig.socket);
    assert.equal(await rig.apply([route('site', [to(1)])]), 'Reload');
    assert.equal(await rig.apply([route('site', [to(2)])]), 'Live');
    assert.equal(await serverOf('/'), 2);
  });

  it('lets no second one have its port', async () => {
    await rig.apply([route('site', [to(1)])]);
    await assert.rejects(rig.startSecond(rig.port), /cannot bind/i);
    // Otherwise it gets a part of all connections, in silence.
    await rig.startSecond(await rig.startPlain());
  });
});

describe('a route of the size that the Gateway API allows stops no other:', () => {
  const numbers = (length: number) => Array.from({ length }, (_, index) => index);

  it('a match with 16 headers and 16 parameters, more words than a line of HAProxy has', async () => {
    const names = numbers(16).map((index) => `n${index}`);
    const all = names.map((name) => ({ name, value: 'v' }));
    const matches = [{ method: 'GET', headers: all, queryParams: all }];
    await rig.apply([route('site', [{ ...to(2), matches }, to(1)])]);
    const without = (lacking: string) =>
      Object.fromEntries(names.filter((name) => name !== lacking).map((name) => [name, 'v']));
    const ask = async (header: string, parameter: string) => {
      const query = new URLSearchParams(without(parameter)).toString();
      return (await rig.ask({ path: `/?${query}`, headers: without(header) })).echo?.server;
    };
    assert.equal(await ask('', ''), 2);
    for (const name of names) assert.deepEqual([await ask(name, ''), await ask('', name)], [1, 1], name);
  });

  it('a path with 640 conditions and 16 shares for each, more than a command of HAProxy takes', async () => {
    const wide = (shift: number) =>
      numbers(64).map((index) =>
        route(`r${index}`, [
          {
            matches: numbers(10).map((nth) => ({ headers: [{ name: 'n', value: `${index}-${nth}` }] })),
            backendRefs: numbers(16).map(() => serverRef(((index + shift) % 4) + 1)),
          },
        ]),
      );
    await rig.apply(wide(1));
    assert.equal(await rig.apply(wide(0)), 'Live');
    for (const index of numbers(64)) {
      const { echo } = await rig.ask({ path: '/', headers: { n: `${index}-${index % 10}` } });
      assert.equal(echo?.server, (index % 4) + 1);
    }
    assert.equal((await rig.ask({ path: '/' })).status, 404);
  });
});

it('a ";" in a query begins no other parameter, and of two values the first one counts', async () => {
  const matches = ['a', 'b;c'].map((value) => ({ queryParams: [{ name: 'q', value }] }));
  await rig.apply([route('site', [{ ...to(2), matches }, to(1)])]);
  for (const query of ['q=a', 'x=1&q=b;c', 'xq=1&q=a&q=z'])
    assert.equal(await serverOf(`/?${query}`), 2, query);
  for (const query of ['x=1;q=a', 'q=z&q=a', 'q=&a', 'xq=a', 'a', ''])
    assert.equal(await serverOf(`/?${query}`), 1, query);
});

describe('a port that another program has', () => {
  it('is found before HAProxy is asked to listen there', async () => {
    await rig.apply([route('site', [to(1)])]);
    const free = await rig.startPlain();
    const taken = `127.0.0.1:${free}`;
    assert.deepEqual([...findTakenPorts([taken, '127.0.0.1:1', '[::1]:1'])], [taken]);
  });
});

describe('clients with open connections', () => {
  it('lose no request in ten reloads and a hundred changes', async () => {
    await rig.apply([route('site', [to(1)])]);
    const clients = startClients(() => net.connect(rig.port, '127.0.0.1'));
    for (let change = 0; change < 110; change++) {
      // A header filter that HAProxy does not know yet needs a reload.
      const filters =
        change % 11 === 0
          ? [
              {
                type: 'RequestHeaderModifier',
                requestHeaderModifier: { set: [{ name: 'n', value: `${change}` }] },
              },
            ]
          : [];
      await rig.apply([route('site', [{ ...to((change % 4) + 1), filters }])]);
    }
    const { answered, failures } = await clients.stop();
    console.log(`${answered} requests answered`);
    assert.deepEqual(failures, {});
    assert.ok(answered > 500);
  });

  it('lose no request by HTTP/1.1 or HTTP/2 in 300 changes of routes', async (test) => {
    const others = [1, 2, 3, 4].map((server) => to(server, `/${server}`));
    const apply = (...rules: readonly unknown[]) => rig.apply([route('site', [...rules, ...others])]);
    await apply(to(1));
    const session = http2.connect(`http://127.0.0.1:${rig.port}`);
    const clients = startClients(() => net.connect(rig.port, '127.0.0.1'), { count: 1 });
    test.after(async () => {
      session.destroy();
      await clients.stop();
    });
    const ask = async () => {
      const { status, body } = await askByHttp2(session, '/?s=%7e');
      assert.equal(status, 200);
      return JSON.parse(body) as Echo;
    };
    for (let change = 1; change <= 300; change++) {
      const wanted = (change % 4) + 1;
      let isChanging = true;
      const keepAsking = async () => {
        while (isChanging) await ask();
      };
      const changing = apply(to(wanted), to(1, `/new-${change}`)).finally(() => (isChanging = false));
      const [how] = await Promise.all([changing, keepAsking()]);
      const { server, url } = await ask();
      assert.deepEqual([how, server, url], ['Live', wanted, '/?s=%7e']);
    }
    assert.deepEqual((await clients.stop()).failures, {});
    // The negative control: a moment without the route would be seen.
    await apply();
    await assert.rejects(ask(), { actual: 404 });
  });

  it('lose nothing when a real server dies, but for POST, which nobody may repeat', async () => {
    await rig.apply([route('site', [{ backendRefs: [{ ...serverRef(1), name: 'all' }] }])]);
    const connect = () => net.connect(rig.port, '127.0.0.1');
    const readers = startClients(connect, { path: '/?delay=20' });
    const writers = startClients(connect, { path: '/?delay=20', method: 'POST' });
    for (let death = 0; death < 8; death++) {
      await new Promise((resolve) => setTimeout(resolve, 200));
      await rig.crash((death % 4) + 1, 200);
    }
    const [read, written] = [await readers.stop(), await writers.stop()];
    console.log(`GET: ${read.answered} answered; POST: ${written.answered}, lost:`, written.failures);
    assert.deepEqual(read.failures, {});
    assert.notDeepEqual(written.failures, {});
  });

  it('lose some if HAProxy is not told to wait for them', async () => {
    const port = await rig.startPlain();
    for (let lost: readonly string[] = []; lost.length === 0;) {
      const clients = startClients(() => net.connect(port, '127.0.0.1'), { count: 60 });
      for (let reload = 0; reload < 30; reload++) await rig.reloadPlain();
      const { answered, failures } = await clients.stop();
      console.log(`${answered} requests answered, lost:`, failures);
      lost = Object.keys(failures);
    }
  });
});
