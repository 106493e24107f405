import assert from 'node:assert/strict';
import net from 'node:net';
import { after, before, describe, it } from 'node:test';
import type { Resource } from '#api';
import type { WeightOf } from '../../src/l7/switch/desired/weighted-pools.ts';
import { readServerCounters } from '../../src/l7/switch/haproxy/counters.ts';
import { ServerLoads } from '../../src/l7/switch/server-loads.ts';
import { realServerObject } from '../support/objects.ts';
import { toParsed } from '../support/parsed.ts';
import { SwitchRig, serverRef } from './switch-rig.ts';

const servers = 4;
let rig: SwitchRig;
let twin: SwitchRig;
before(async () => {
  rig = await SwitchRig.start(servers);
  twin = await rig.startTwin();
});
after(async () => {
  await twin.stop();
  await rig.stop();
});

const poolName = 'RealServer default/all:80 by default/p';
const all = { ...serverRef(1), name: 'all' };

/** A Gateway with a policy, and its route to these backends. */
function objects(
  policy: Readonly<Record<string, unknown>>,
  backendRefs: readonly unknown[] = [all],
  rules: readonly unknown[] = [],
): Resource[] {
  const ours = 'networking.lvs-operator.io';
  const gateway = 'gateway.networking.k8s.io/v1';
  return [
    toParsed({
      apiVersion: `${ours}/v1alpha1`,
      kind: 'BalancingPolicy',
      metadata: { name: 'p' },
      spec: policy,
    }),
    toParsed({
      apiVersion: gateway,
      kind: 'Gateway',
      metadata: { name: 'g' },
      spec: {
        addresses: [{ value: '192.0.2.10' }],
        listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }],
        infrastructure: { parametersRef: { group: ours, kind: 'BalancingPolicy', name: 'p' } },
      },
    }),
    toParsed({
      apiVersion: gateway,
      kind: 'HTTPRoute',
      metadata: { name: 'r' },
      spec: { parentRefs: [{ name: 'g' }], rules: [{ backendRefs }, ...rules] },
    }),
  ];
}

/** The servers that answer so many requests. */
async function ask(
  count: number,
  {
    path = '/',
    headers = {},
    at = rig,
  }: { path?: string; headers?: Record<string, string>; at?: SwitchRig } = {},
): Promise<readonly number[]> {
  const found = new Set<number>();
  for (let sent = 0; sent < count; sent++) found.add((await at.ask({ path, headers })).echo?.server ?? 0);
  return [...found].toSorted((a, b) => a - b);
}

/** A new client: its cookie and the server that has answered. */
async function visit(): Promise<{ readonly cookie: string; readonly server: number }> {
  const { headers, echo } = await rig.ask({ path: '/' });
  const [written = ''] = headers['set-cookie'] ?? [];
  assert.match(written, /^lvs-session-[0-9a-f]+=[0-9a-f]{16}; path=\/; HttpOnly; SameSite=Lax$/);
  return { cookie: written.split(';')[0] ?? '', server: echo?.server ?? 0 };
}

describe('a session with a cookie', () => {
  const sticky = { requests: { persistence: {} } };

  it('stays at its server, also behind another switch and after other servers have changed', async () => {
    await rig.apply(objects(sticky));
    // The twin has had others, so its slots differ.
    await twin.apply(objects(sticky, [serverRef(3)]));
    await twin.apply(objects(sticky));
    assert.deepEqual(await ask(20), [1, 2, 3, 4]);
    for (let client = 0; client < 5; client++) {
      const { cookie, server } = await visit();
      const headers = { cookie: `other=1; ${cookie}` };
      assert.deepEqual(await ask(10, { headers }), [server]);
      assert.deepEqual(await ask(10, { headers, at: twin }), [server]);
    }
    const { echo } = await rig.ask({ path: '/', headers: { cookie: `other=1; ${(await visit()).cookie}` } });
    assert.equal(echo?.headers['cookie'], 'other=1', 'the server does not see the cookie of the switch');
  });

  it('has a Secure cookie only if a trusted proxy reports HTTPS', async () => {
    for (const [proxies, scheme, ending] of [
      ['127.0.0.0/8', 'https', '; Secure'],
      ['127.0.0.0/8', 'http', ''],
      ['192.0.2.0/24', 'https', ''],
    ]) {
      await rig.apply(objects({ requests: { persistence: {}, trustedProxies: [proxies] } }));
      const { headers } = await rig.ask({ path: '/', headers: { 'x-forwarded-proto': scheme } });
      assert.equal(
        String(headers['set-cookie']).replace(/^lvs-session-\w+=\w{16}/, ''),
        `; path=/; HttpOnly; SameSite=Lax${ending}`,
      );
    }
  });

  it('stays at its backend when shares change, and new sessions follow the shares', async () => {
    const shares = (first: number, second: number) => [
      serverRef(1, { weight: first }),
      serverRef(2, { weight: second }),
    ];
    await rig.apply(objects(sticky, shares(50, 50)));
    let [first, second]: readonly (string | undefined)[] = [];
    while (first === undefined || second === undefined) {
      const { cookie, server } = await visit();
      if (server === 1) first = cookie;
      else second = cookie;
    }
    assert.equal(await rig.apply(objects(sticky, shares(0, 100))), 'Live');
    assert.deepEqual(await ask(20), [2]);
    assert.deepEqual(await ask(20, { headers: { cookie: first } }), [1]);
    assert.deepEqual(await ask(20, { headers: { cookie: second } }), [2]);
    // Without the policy, it follows the shares like everybody.
    await rig.apply(objects({}, shares(0, 100)));
    assert.deepEqual(await ask(20, { headers: { cookie: first } }), [2]);
  });

  it('stays at a server that is leaving until that refuses it, and nobody else comes there', async () => {
    const policy = { ...sticky, weightPolicy: { type: 'InFlight' } };
    await rig.apply(objects(policy));
    const { cookie, server } = await visit();
    const headers = { cookie };
    const weightOf = (_: string, address: string) => (address.includes(`.${server}:`) ? 0 : 64);
    assert.equal(await rig.apply(objects(policy), { weightOf }), 'Live');
    assert.deepEqual(await ask(10, { headers }), [server]);
    assert.ok(!(await ask(20)).includes(server));
    const crash = rig.crash(server, 3000);
    // A request on a connection that is just dying is lost, and repeated if it is a GET.
    await rig.ask({ path: '/', headers });
    const answer = await rig.ask({ path: '/', method: 'POST', headers });
    assert.equal(answer.status, 200);
    assert.notEqual(answer.echo?.server, server);
    await crash;
  });

  it('moves when the drain of its server is over, without a reload', async () => {
    const going = (state: string) =>
      toParsed(realServerObject('going', { addresses: ['198.51.100.1'], ports: [{ port: 80 }], state }));
    const routes = objects(sticky, [{ ...serverRef(1), name: 'going' }, serverRef(2)]);
    await rig.apply([going('Enabled'), ...routes]);
    let session = await visit();
    while (session.server !== 1) session = await visit();
    const headers = { cookie: session.cookie };
    assert.equal(await rig.apply([going('Drained'), ...routes]), 'Live');
    assert.deepEqual([await ask(10, { headers }), await ask(10)], [[1], [2]]);
    const hasLeft = (server: string) => server === '198.51.100.1:80';
    assert.equal(await rig.apply([going('Drained'), ...routes], { hasLeft }), 'Live');
    assert.deepEqual(await ask(10, { headers }), [2]);
  });

  it('moves when its server fails', async () => {
    await rig.apply(objects(sticky));
    const { cookie, server } = await visit();
    const check = { ...sticky, healthCheck: { http: {} } };
    await rig.apply(objects(check), { isUp: (id) => !id.includes(` 198.51.100.${server}:`) });
    const found = await ask(20, { headers: { cookie } });
    assert.ok(!found.includes(server), `${found.join()} without ${server}`);
  });
});

describe('a hash', () => {
  const users = Array.from({ length: 40 }, (_, index) => `user-${index}`);
  const serverOfEach = async (at: SwitchRig) =>
    Promise.all(
      users.map(async (user) =>
        (await ask(2, { path: `/users/${user}/photos?${Math.random()}`, at })).join(),
      ),
    );

  it('of a part of the path sends a user to one server, through whatever switch', async () => {
    const policy = { requests: { hashOn: { pathSegment: 2 } } };
    await twin.apply(objects(policy, [serverRef(2)]));
    await Promise.all([rig.apply(objects(policy)), twin.apply(objects(policy))]);
    const found = await serverOfEach(rig);
    assert.deepEqual(await serverOfEach(twin), found);
    assert.deepEqual([...new Set(found)].toSorted(), ['1', '2', '3', '4']);
    // Only the users of a server that leaves are moved.
    const check = { ...policy, healthCheck: { http: {} } };
    await rig.apply(objects(check), { isUp: (id) => !id.includes(' 198.51.100.4:') });
    const after = await serverOfEach(rig);
    const moved = found.filter((server, index) => server !== '4' && server !== after[index]);
    assert.ok(!after.includes('4'));
    assert.ok(moved.length <= 8, `${moved.length} of 40 users have moved without need`);
    // The same requests without the policy go to all.
    await rig.apply(objects({}));
    assert.deepEqual(await ask(8, { path: '/users/user-1/photos' }), [1, 2, 3, 4]);
  });

  it('of a header or of a cookie does the same', async () => {
    await rig.apply(objects({ requests: { hashOn: { header: 'x-tenant' } } }));
    assert.equal((await ask(10, { headers: { 'x-tenant': 'a' } })).length, 1);
    assert.equal((await ask(10)).length, servers);
    await rig.apply(objects({ requests: { hashOn: { cookie: 'cart' } } }));
    assert.equal((await ask(10, { headers: { cookie: 'a=b; cart=7' } })).length, 1);
  });
});

describe('a policy', () => {
  it('has the schedulers that HAProxy has, and refuses the others in words', async () => {
    for (const scheduler of ['rr', 'wrr', 'lc', 'wlc', 'sed', 'nq', 'twos', 'sh', 'mh']) {
      await rig.apply(objects({ scheduler }));
      assert.deepEqual(rig.desired?.rejections, []);
      const isByClient = scheduler === 'sh' || scheduler === 'mh';
      assert.equal((await ask(20)).length === 1, isByClient, scheduler);
    }
    const weightPolicy = { type: 'CPULimit' };
    await rig.apply(
      objects({ scheduler: 'lblc', drain: { timeoutSeconds: 9, udpSeconds: 9 }, weightPolicy }),
    );
    assert.deepEqual(
      rig.desired?.rejections.map(({ message }) => message),
      [
        'spec.drain.udpSeconds applies to connections, which the L7 switch does not forward; remove it.',
        'spec.scheduler is lblc, which only IPVS has; the L7 switch has rr, wrr, lc, wlc, sed, nq, twos, sh, mh. Requests use round robin.',
        'spec.weightPolicy.type is CPULimit, which needs a cluster; a standalone L7 switch supports InFlight.',
      ],
    );
  });

  it('with wlc spares a server that is busy', async () => {
    await rig.apply(objects({ scheduler: 'wlc' }, [{ ...all }]));
    const busy = rig.ask({ path: '/?delay=1500' });
    await new Promise((resolve) => setTimeout(resolve, 200));
    const others = await ask(40);
    assert.ok(!others.includes((await busy).echo?.server ?? 0), others.join());
    await rig.apply(objects({ scheduler: 'wrr' }, [{ ...all }]));
    const ignored = rig.ask({ path: '/?delay=1500' });
    await new Promise((resolve) => setTimeout(resolve, 200));
    assert.ok((await ask(40)).includes((await ignored).echo?.server ?? 0));
  });

  it('gives servers their shares of the requests, and changes them without a reload', async () => {
    const policy = { scheduler: 'wrr', weightPolicy: { type: 'InFlight' } };
    const sharesWith = async (weights: readonly number[]) => {
      const change = await rig.apply(objects(policy), {
        weightOf: (_, server) => weights[Number(/\.(\d+):/.exec(server)?.[1]) - 1],
      });
      const counts = [0, 0, 0, 0];
      for (let sent = 0; sent < 160; sent++) {
        const { echo } = await rig.ask({ path: '/' });
        if (echo !== undefined) counts[echo.server - 1] = (counts[echo.server - 1] ?? 0) + 1;
      }
      return { change, counts };
    };
    await sharesWith([64, 64, 64, 64]);
    const { change, counts } = await sharesWith([64, 64, 192, 0]);
    assert.equal(change, 'Live');
    for (const [index, expected] of [32, 32, 96, 0].entries())
      assert.ok(Math.abs((counts[index] ?? 0) - expected) <= 2, counts.join());
  });

  it('sends a server that answers slowly fewer requests, as HAProxy counts them', async () => {
    const policy = { scheduler: 'wrr', weightPolicy: { type: 'InFlight' } };
    const loads = new ServerLoads([]);
    const weightOf: WeightOf = (pool, server) => loads.weightOf(pool, server);
    const slow = 2;
    let version = -1;
    // Each step is a second for the loads, however long it takes.
    for (let second = 1; (loads.weightOf(poolName, `198.51.100.${slow}:80`) ?? 64) > 32; second++) {
      if (loads.version !== version) await rig.apply(objects(policy), { weightOf, keepsClients: true });
      version = loads.version;
      assert.ok(rig.desired);
      loads.setPools(rig.desired);
      await Promise.all(Array.from({ length: 8 }, () => rig.ask({ path: `/?slow=${slow}` })));
      loads.update(
        await readServerCounters(rig.socket, loads.backendsToCount, second % 2 === 0 ? 1 : 1000),
        second * 1000,
      );
      assert.ok(second < 2000, 'the weight does not fall');
    }
    const others = [1, 3, 4].map((server) => loads.weightOf(poolName, `198.51.100.${server}:80`) ?? 0);
    assert.ok(Math.min(...others) > 48, others.join());
  });

  it('raises a new server in steps, and not those that were there', async () => {
    const without = { healthCheck: { http: {} } };
    const newcomer = async (policy: Readonly<Record<string, unknown>>) => {
      await rig.apply(objects(policy), { isUp: (id) => !id.includes(' 198.51.100.4:') });
      assert.deepEqual(await ask(12), [1, 2, 3]);
      await rig.apply(objects(policy));
      let answers = 0;
      for (let sent = 0; sent < 64; sent++)
        answers += (await rig.ask({ path: '/' })).echo?.server === 4 ? 1 : 0;
      return answers;
    };
    // Its turn comes a round later or earlier.
    const whole = await newcomer(without);
    assert.ok(whole >= 12, `${whole} of 64`);
    const slowly = await newcomer({ ...without, slowStart: { durationSeconds: 600 } });
    assert.ok(slowly <= 6, `${slowly} of 64`);
  });

  it('has a sorry server for the time without a quorum', async () => {
    const policy = {
      healthCheck: { http: {} },
      quorum: { minimum: 2 },
      sorryServer: { addresses: ['198.51.100.4'], port: 80 },
    };
    const backends = [{ ...serverRef(1), name: 'three' }];
    const three = toParsed(
      realServerObject('three', {
        addresses: [1, 2, 3].map((last) => `198.51.100.${last}`),
        ports: [{ port: 80 }],
      }),
    );
    const withUp = async (...up: readonly number[]) => {
      await rig.apply([three, ...objects(policy, backends)], {
        isUp: (id) => up.some((last) => id.endsWith(` 198.51.100.${last}:80`)),
      });
      return ask(12);
    };
    assert.deepEqual(await withUp(1, 2, 3, 4), [1, 2, 3]);
    assert.deepEqual(await withUp(2, 3, 4), [2, 3]);
    assert.deepEqual(await withUp(3, 4), [4]);
    // Nobody can answer better than those that fail.
    assert.deepEqual(await withUp(), [1, 2, 3]);
  });

  it('lets routes and redirects follow what a trusted proxy reports', async () => {
    const redirect = (value: string, requestRedirect: object, headers: readonly object[] = []) => ({
      matches: [{ path: { value }, headers }],
      filters: [{ type: 'RequestRedirect', requestRedirect }],
    });
    const rules = [
      redirect('/plain', {}),
      redirect('/port', { port: 443 }),
      redirect('/scheme', { scheme: 'http' }),
      redirect('/host', { hostname: 'shop.example.org' }, [{ name: 'X-Forwarded-Host', value: 'shop' }]),
    ];
    const https = { 'x-forwarded-proto': 'https' };
    const www = 'www.example.org';
    const cases = [
      ['/plain', {}, `http://${www}`, `http://${www}`],
      ['/plain', https, `https://${www}`, `http://${www}`],
      ['/plain', { ...https, 'x-forwarded-port': '443' }, `https://${www}`, `http://${www}`],
      ['/plain', { ...https, 'x-forwarded-port': '8443' }, `https://${www}:8443`, `http://${www}`],
      ['/plain', { ...https, 'x-forwarded-port': '1@other' }, `https://${www}`, `http://${www}`],
      [
        '/plain',
        { 'x-forwarded-proto': 'http', 'x-forwarded-port': '443' },
        `http://${www}:443`,
        `http://${www}`,
      ],
      ['/plain', { 'x-forwarded-proto': 'HTTPS' }, `https://${www}`, `http://${www}`],
      [
        '/plain',
        { 'x-forwarded-proto': 'https, http', 'x-forwarded-port': '8443,80' },
        `https://${www}:8443`,
        `http://${www}`,
      ],
      ['/plain', { 'x-forwarded-proto': 'ftp' }, `http://${www}`, `http://${www}`],
      ['/port', https, `https://${www}`, `http://${www}:443`],
      ['/scheme', { ...https, 'x-forwarded-port': '8443' }, `http://${www}`, `http://${www}`],
      ['/host', { 'x-forwarded-host': 'shop' }, 'http://shop.example.org', undefined],
    ] as const;
    for (const isTrusted of [true, false]) {
      const trustedProxies = [isTrusted ? '127.0.0.0/8' : '192.0.2.0/24'];
      await rig.apply(objects({ requests: { trustedProxies } }, [all], rules));
      for (const [path, headers, trusted, untrusted] of cases) {
        const origin = isTrusted ? trusted : untrusted;
        const { location } = (await rig.ask({ path, headers })).headers;
        assert.equal(location, origin && origin + path, JSON.stringify([isTrusted, headers]));
      }
    }
  });

  it('names proxies whose word about clients counts', async () => {
    const headers = {
      'x-forwarded-for': '203.0.113.9',
      'x-forwarded-proto': 'https',
      'x-forwarded-port': '443',
      'x-forwarded-host': 'shop.example.org',
      'x-real-ip': '203.0.113.9',
      'x-original-url': '/admin',
      'x-forwarded-client_ip': '203.0.113.66',
      x_forwarded_for: '203.0.113.66',
    };
    const seenWith = async (trustedProxies: readonly string[]) => {
      await rig.apply(objects({ scheduler: 'sh', requests: { trustedProxies } }));
      const seen = (await rig.ask({ path: '/', headers })).echo?.headers ?? {};
      return Object.entries(seen).filter(([name]) => name.startsWith('x'));
    };
    const others = Array.from({ length: 40 }, (_, index) => ({ 'x-forwarded-for': `203.0.113.${index}` }));
    const serversOfOthers = async () =>
      new Set((await Promise.all(others.map((each) => ask(2, { headers: each })))).map(String)).size;
    assert.deepEqual(await seenWith(['127.0.0.0/8', '2001:db8::/32']), [
      ['x-forwarded-host', 'shop.example.org'],
      ['x-real-ip', '203.0.113.9'],
      ['x-forwarded-for', '203.0.113.9, 127.0.0.1'],
      ['x-forwarded-proto', 'https'],
      ['x-forwarded-port', '443'],
    ]);
    assert.equal(await serversOfOthers(), servers, 'each client has its server, not the proxy');
    assert.deepEqual(await seenWith(['192.0.2.0/24']), [
      ['x-forwarded-for', '127.0.0.1'],
      ['x-forwarded-proto', 'http'],
      ['x-forwarded-port', '80'],
    ]);
    assert.equal(await serversOfOthers(), 1);
  });

  it('joins the X-Forwarded-For of a trusted proxy and our hop in one line', async () => {
    await rig.apply(objects({ requests: { trustedProxies: ['127.0.0.0/8'] } }));
    for (const [sent, line] of [
      [[], '127.0.0.1'],
      [[''], '127.0.0.1'],
      [['192.0.2.7,2001:db8::1'], '192.0.2.7,2001:db8::1, 127.0.0.1'],
      [['192.0.2.7, 192.0.2.8', '', '192.0.2.9'], '192.0.2.7, 192.0.2.8, 192.0.2.9, 127.0.0.1'],
    ]) {
      const { echo } = await rig.ask({ path: '/', headers: { 'x-forwarded-for': sent } });
      assert.deepEqual(echo?.forwardedFor, [line]);
    }
  });

  it('limits the connections of a Gateway, and those that are there go on', async () => {
    await rig.apply(objects({ requests: { maxConnections: 5 } }));
    const open = async () => {
      const socket = net.connect(rig.port, '127.0.0.1');
      const answer = await new Promise<string>((resolve) => {
        socket.on('error', () => resolve('refused')).on('close', () => resolve('refused'));
        socket.once('data', (data) => resolve(data.toString().slice(9, 12)));
        socket.write('GET / HTTP/1.1\r\nHost: a.org\r\n\r\n');
      });
      return { socket, answer };
    };
    const opened = [];
    for (let count = 0; count < 8; count++) opened.push(await open());
    assert.deepEqual(
      opened.map(({ answer }) => answer),
      [...Array.from({ length: 5 }, () => '200'), 'refused', 'refused', 'refused'],
    );
    for (const { socket } of opened) socket.destroy();
  });
});
