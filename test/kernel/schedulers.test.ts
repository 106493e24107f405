import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { schedulerModule, schedulerNames } from '#api';
import { LabDirector } from '../lab/director-process.ts';
import { addManyClients, manyClients4, manyClients6 } from '../lab/many-clients.ts';
import { manifestFolder, type ServiceManifest } from '../lab/manifests.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets, countByServer, type Answer, type HeldConnection } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { hasStatus, readStatus } from './director-eyes.ts';

/**
 * All schedulers, set by manifests, read back from the kernel, and told apart by whom they send connections to. The
 * kernel's schedulers use no randomness (but for twos), and the hashing ones no secret, so counts of one kernel repeat
 * exactly; bounds are there because client ports are not ours to choose and another kernel may hash differently.
 */

const port = 80;
/** Of server1, server2, server3; `spread` and `filling` say how 1:2:3 shows. */
const oneTwoThree = [100, 200, 300] as const;
const equal = [100, 100, 100] as const;

interface Scheduled {
  readonly name: string;
  readonly scheduler: string;
  readonly weights: readonly number[];
  readonly schedulerFlags?: readonly string[];
  /** VIPs per family. @default 1 */
  readonly vips?: number;
  /** What the kernel's service line ends with, in ipvsadm's words. */
  readonly readBack?: string;
}

const scheduled: readonly Scheduled[] = [
  { name: 'rr', scheduler: 'rr', weights: oneTwoThree },
  { name: 'wrr', scheduler: 'wrr', weights: oneTwoThree },
  { name: 'lc', scheduler: 'lc', weights: oneTwoThree },
  { name: 'wlc', scheduler: 'wlc', weights: oneTwoThree },
  // One address after another until it has more connections than its weight.
  { name: 'lblc', scheduler: 'lblc', weights: [4, 4, 4] },
  { name: 'lblcr', scheduler: 'lblcr', weights: [4, 4, 4] },
  { name: 'dh', scheduler: 'dh', weights: equal, vips: 6 },
  { name: 'sh', scheduler: 'sh', weights: oneTwoThree },
  { name: 'sh-leaving', scheduler: 'sh', weights: equal },
  {
    name: 'sh-port',
    scheduler: 'sh',
    weights: equal,
    schedulerFlags: ['sh-port'],
    readBack: 'sh -b sh-port',
  },
  {
    name: 'sh-fallback',
    scheduler: 'sh',
    weights: equal,
    schedulerFlags: ['sh-fallback'],
    readBack: 'sh -b sh-fallback',
  },
  { name: 'sed', scheduler: 'sed', weights: [100, 100, 300] },
  { name: 'nq', scheduler: 'nq', weights: [100, 100, 300] },
  { name: 'fo', scheduler: 'fo', weights: [100, 300, 200] },
  { name: 'ovf', scheduler: 'ovf', weights: [3, 6, 4] },
  { name: 'mh', scheduler: 'mh', weights: oneTwoThree },
  { name: 'mh-leaving', scheduler: 'mh', weights: equal },
  {
    name: 'mh-port',
    scheduler: 'mh',
    weights: equal,
    schedulerFlags: ['mh-port'],
    readBack: 'mh -b mh-port',
  },
  {
    name: 'mh-both',
    scheduler: 'mh',
    weights: equal,
    schedulerFlags: ['mh-port', 'mh-fallback'],
    readBack: 'mh -b mh-fallback,mh-port',
  },
  { name: 'twos', scheduler: 'twos', weights: oneTwoThree },
];

/** Linux has it since 5.13, where the distribution builds it: Debian 13 does, Debian 12 does not. */
const hasTwos = spawnSync('modprobe', ['--dry-run', '--quiet', schedulerModule('twos')]).status === 0;

const families = ['IPv4', 'IPv6'] as const;

let network: LabNetwork;
let sockets: LabSockets;
let director: LabDirector;
/** VIPs by service name: those of IPv4, then those of IPv6. */
const vips = new Map<string, readonly (readonly string[])[]>();

function vipsOf(name: string): readonly (readonly string[])[] {
  return vips.get(name) ?? [];
}

function manifestOf({ name, scheduler, schedulerFlags, weights }: Scheduled): ServiceManifest {
  return {
    name,
    service: {
      addresses: vipsOf(name)
        .flat()
        .map((ip) => ({ ip })),
      ports: [{ port }],
      scheduler,
      ...(schedulerFlags === undefined ? {} : { schedulerFlags }),
      drain: { timeoutSeconds: 0 },
    },
    realServers: weights.map((weight, index) => {
      const server = network.realServers[index];
      return { addresses: [server?.rip4, server?.rip6], weight };
    }),
  };
}

before(async () => {
  network = await layOutNetwork();
  sockets = new LabSockets();
  await addManyClients(network);
  for (const server of network.realServers) await sockets.serve(server, 'TCP', port);
  let vipsSoFar = 0;
  for (const { name, vips: count = 1 } of scheduled) {
    const numbers = Array.from({ length: count }, () => vipsSoFar++);
    vips.set(name, [numbers.map((n) => network.vip4(n)), numbers.map((n) => network.vip6(n))]);
  }
  director = new LabDirector(network.director, manifestFolder(scheduled.map(manifestOf)));
  await director.start();
});

after(async () => {
  await director.stop();
  sockets.close();
  await network.remove();
});

const bracketed = (ip: string): string => (ip.includes(':') ? `[${ip}]` : ip);

/** `count` connections from as many clients, all ended. */
function askFromMany(vip: string, count: number, atOnce?: number): Promise<readonly Answer[]> {
  const client = vip.includes(':') ? manyClients6 : manyClients4;
  // Far apart rather than one after another: sh multiplies the address, which spreads neighbours evener than chance.
  const questions = Array.from({ length: count }, (_, n) => ({
    vip,
    port,
    from: client((n * 7919) % 65_000),
  }));
  return sockets.askMany(network.client, questions, atOnce);
}

/** Connections of one client, one after another, that stay open. */
async function holdInTurn(vip: string, count: number): Promise<HeldConnection[]> {
  const held: HeldConnection[] = [];
  for (let i = 0; i < count; i++) held.push(await sockets.hold(network.client, vip, port));
  return held;
}

/** Waits until the kernel counts so many active connections. */
async function waitForActive(vip: string, expected: number): Promise<void> {
  await director.waitUntil(`${expected} active connections at ${vip}`, async () => {
    const text = await network.director.check(['ipvsadm', '-Ln', '-t', `${bracketed(vip)}:${port}`]);
    const active = [...text.matchAll(/Masq\s+\d+\s+(\d+)/g)].map(([, count]) => Number(count));
    assert.ok(active.length > 0, text);
    return active.reduce((sum, count) => sum + count, 0) === expected;
  });
}

/** Ends them and waits until the kernel no longer counts any as active. */
async function end(vip: string, held: readonly HeldConnection[]): Promise<void> {
  for (const { socket } of held) socket.destroy();
  await waitForActive(vip, 0);
}

const serversOf = (answers: readonly Answer[]): string[] => Object.keys(countByServer(answers)).toSorted();

test('every scheduler and flag is in the kernel as the manifest has it', async () => {
  const services = (await director.table()).filter((line) => line.startsWith('-A'));
  const available = scheduled.filter(({ scheduler }) => hasTwos || scheduler !== 'twos');
  const expected = available.flatMap(({ name, scheduler, readBack = scheduler }) =>
    vipsOf(name)
      .flat()
      .map((vip) => `-A -t ${bracketed(vip)}:${port} -s ${readBack}`),
  );
  assert.deepEqual(services, expected.toSorted());
  assert.deepEqual(new Set(scheduled.map(({ scheduler }) => scheduler)), new Set(schedulerNames));
  await until('there is a status', () => hasStatus(director));
  const refusals = readStatus(director).problems.map(({ message }) => message);
  assert.equal(
    refusals.some((message) => message.includes(schedulerModule('twos'))),
    !hasTwos,
  );
});

for (const [family, familyName] of families.entries()) {
  const vipOf = (name: string): string => vipsOf(name)[family]?.[0] ?? '';

  describe(`in turn, ${familyName}`, () => {
    // Without a server that fails, both go round strictly; 300 is a whole number of rounds of 3 and of 6, and a window
    // of whole rounds has the same counts wherever in a round it begins. Hence equality.
    for (const [name, expected] of [
      ['rr', { server1: 100, server2: 100, server3: 100 }],
      ['wrr', { server1: 50, server2: 100, server3: 150 }],
    ] as const) {
      test(`${name}: ${Object.values(expected).join(', ')} of 300`, async () => {
        assert.deepEqual(countByServer(await askFromMany(vipOf(name), 300)), expected);
      });
    }
  });

  describe(`by connections, ${familyName}`, () => {
    // Each new connection goes where (connections / weight) is least; when the last one is in, no two servers differ
    // by more than one connection of what the weights say.
    for (const [name, expected] of [
      ['lc', [12, 12, 12]],
      ['wlc', [6, 12, 18]],
    ] as const) {
      test(`${name}: 36 open connections are ${expected.join(', ')}`, async () => {
        const held = await holdInTurn(vipOf(name), 36);
        const counts = countByServer(held);
        for (const [index, count] of expected.entries()) {
          const found = counts[`server${index + 1}`] ?? 0;
          assert.ok(Math.abs(found - count) <= 1, `server${index + 1} has ${found} of ${count}`);
        }
        // An ended connection weighs 1 in 256 of an active one: the next go to whoever has lost some.
        const lost = held.filter(({ server }) => server === 'server1').slice(0, 4);
        for (const { socket } of lost) socket.destroy();
        await waitForActive(vipOf(name), held.length - lost.length);
        const again = await holdInTurn(vipOf(name), lost.length);
        assert.deepEqual(countByServer(again), { server1: lost.length });
        await end(vipOf(name), [...held, ...again]);
      });
    }

    if (hasTwos) {
      test('twos: 60 open connections are about 10, 20, 30', async () => {
        // Two servers are drawn by weight, and the one with fewer connections for its weight gets it. In 200,000 simulated
        // runs no server was off by 7; drawn by weight alone, one run in seven is.
        const held = await holdInTurn(vipOf('twos'), 60);
        const counts = countByServer(held);
        for (const [index, count] of [10, 20, 30].entries()) {
          const found = counts[`server${index + 1}`] ?? 0;
          assert.ok(Math.abs(found - count) < 7, `server${index + 1} has ${found} of ${count}`);
        }
        await end(vipOf('twos'), held);
      });
    }

    test('sed: the heaviest first, although idle ones are there', async () => {
      // (connections + 1) / weight: 1/3 and 2/3 at server3 before 1 at the others.
      const held = await holdInTurn(vipOf('sed'), 2);
      assert.deepEqual(countByServer(held), { server3: 2 });
      await end(vipOf('sed'), held);
    });

    test('nq: each idle one first', async () => {
      const held = await holdInTurn(vipOf('nq'), 3);
      assert.deepEqual(countByServer(held), { server1: 1, server2: 1, server3: 1 });
      const more = await holdInTurn(vipOf('nq'), 1);
      assert.deepEqual(countByServer(more), { server3: 1 }, 'then as sed');
      await end(vipOf('nq'), [...held, ...more]);
    });

    test('ovf: the heaviest until its connections exceed its weight, then the next', async () => {
      // ip_vs_ovf_schedule() passes a server by when its active connections are more than the weight: 6 + 1, 4 + 1, 3 + 1.
      const vip = vipOf('ovf');
      const held = await holdInTurn(vip, 16);
      const order = held.map(({ server }) => server);
      assert.deepEqual(order, [
        ...Array.from({ length: 7 }, () => 'server2'),
        ...Array.from({ length: 5 }, () => 'server3'),
        ...Array.from({ length: 4 }, () => 'server1'),
      ]);
      assert.equal((await sockets.ask(network.client, vip, port)).outcome, 'ECONNREFUSED', 'all are full');
      await end(vip, held);
    });
  });

  describe(`by hash of the client, ${familyName}`, () => {
    // Of 600 clients a share p is due to a server. Chance alone gives a standard deviation of sqrt(600 p (1-p)), 9 to 12
    // here; the kernel's tables (256 buckets, 4093 slots) miss p by less than 0.005. Four deviations leave one false
    // alarm in ten thousand for a new hash, and none for the same one.
    for (const name of ['sh', 'mh']) {
      test(`${name}: the same client finds the same server, and shares follow 1:2:3`, async () => {
        const first = await askFromMany(vipOf(name), 600);
        const again = await askFromMany(vipOf(name), 100);
        const serverNames = (answers: readonly Answer[]) => answers.map(({ server }) => server);
        assert.deepEqual(serverNames(again), serverNames(first.slice(0, 100)));
        const counts = countByServer(first);
        for (const [index, weight] of oneTwoThree.entries()) {
          const p = weight / 600;
          const found = counts[`server${index + 1}`] ?? 0;
          const bound = 4 * Math.sqrt(600 * p * (1 - p)) + 3;
          assert.ok(Math.abs(found - 600 * p) <= bound, `server${index + 1} has ${found}, not ${600 * p}`);
        }
      });
    }
  });

  test(`by hash of the VIP, ${familyName}: dh keeps all clients of a VIP together`, async () => {
    const chosen = new Set<string>();
    for (const vip of vipsOf('dh')[family] ?? []) {
      const servers = serversOf(await askFromMany(vip, 12));
      assert.equal(servers.length, 1, `${vip} went to ${servers.join(', ')}`);
      chosen.add(servers[0] ?? '');
    }
    assert.ok(chosen.size > 1, 'VIPs are spread');
  });

  describe(`by the VIP, as long as there is room, ${familyName}`, () => {
    test('lblc and lblcr: all clients of a VIP at one server', async () => {
      for (const name of ['lblc', 'lblcr'])
        assert.equal(serversOf(await askFromMany(vipOf(name), 12, 1)).length, 1, name);
    });

    for (const [name, finding] of [
      ['lblc', 'the VIP moves to another'],
      ['lblcr', 'another joins, and the least loaded of both serves'],
    ] as const) {
      test(`${name}: when the server is overloaded and somebody is half idle, ${finding}`, async () => {
        // is_overloaded(): more active connections than weight (4), while another has less than half of its own.
        const vip = vipOf(name);
        const held = await holdInTurn(vip, 5);
        const [first] = serversOf(held);
        assert.equal(serversOf(held).length, 1, 'up to one more than the weight');
        const next = await holdInTurn(vip, 1);
        const [second] = serversOf(next);
        assert.notEqual(second, first);
        for (const { socket } of held) socket.destroy();
        await waitForActive(vip, 1);
        const last = await holdInTurn(vip, 1);
        assert.equal(last[0]?.server, name === 'lblc' ? second : first);
        await end(vip, [...next, ...last]);
      });
    }
  });

  test(`fo, ${familyName}: all to the heaviest, and to the next when it is drained`, async () => {
    const vip = vipOf('fo');
    assert.deepEqual(countByServer(await askFromMany(vip, 20)), { server2: 20 });
    director.edit('fo.yaml', '"weight": 300', '"weight": 0');
    const server2 = network.realServers[1];
    const rip = bracketed((family === 0 ? server2?.rip4 : server2?.rip6) ?? '');
    const quiesced = `-a -t ${bracketed(vip)}:${port} -r ${rip}:${port} -m -w 0`;
    await director.waitForTable('server2 is quiesced', (lines) => lines.includes(quiesced));
    assert.deepEqual(countByServer(await askFromMany(vip, 20)), { server3: 20 });
    director.edit('fo.yaml', '"weight": 0', '"weight": 300');
    await director.waitForTable('server2 is back', (lines) => !lines.includes(quiesced));
  });
}

describe('flags', () => {
  const vipOf = (name: string): string => vipsOf(name)[0]?.[0] ?? '';

  for (const scheduler of ['sh', 'mh']) {
    test(`${scheduler}-port: ports of one client are spread; without it they are not`, async () => {
      const ask = async (name: string) =>
        countByServer(
          await sockets.askMany(
            network.client,
            Array.from({ length: 150 }, (_, n) => ({
              vip: vipOf(name),
              port,
              from: manyClients4(7),
              fromPort: 20_000 + n * 37,
            })),
          ),
        );
      assert.equal(Object.keys(await ask(scheduler)).length, 1);
      const counts = await ask(`${scheduler}-port`);
      // 50 each, deviation 5.8; four of them.
      for (const server of ['server1', 'server2', 'server3'])
        assert.ok(Math.abs((counts[server] ?? 0) - 50) <= 24, `${server} has ${counts[server]} of 50`);
    });
  }
});

describe('a server is quiesced', () => {
  for (const scheduler of ['sh', 'mh']) {
    test(`${scheduler}: its clients are served by others, by a flag that is there as long as it is needed`, async () => {
      const name = `${scheduler}-leaving`;
      const vip = vipsOf(name)[0]?.[0] ?? '';
      const line = `-A -t ${vip}:${port} -s ${scheduler}`;
      const manifest = director.read(`${name}.yaml`);
      const beforehand = await askFromMany(vip, 90);
      assert.deepEqual(serversOf(beforehand), ['server1', 'server2', 'server3']);
      director.edit(`${name}.yaml`, /"weight": 100(?![^]*"weight")/, '"weight": 0');
      await director.waitForTable('server3 is quiesced', (lines) =>
        lines.some((text) => text.startsWith(`-a -t ${vip}:`) && text.endsWith('-w 0')),
      );
      const meanwhile = await askFromMany(vip, 90);
      assert.deepEqual(serversOf(meanwhile), ['server1', 'server2']);
      for (const [index, { server }] of beforehand.entries())
        if (server !== 'server3') assert.equal(meanwhile[index]?.server, server, 'the others stay');
      assert.ok((await director.table()).includes(`${line} -b ${scheduler}-fallback`));
      director.write(`${name}.yaml`, manifest);
      await director.waitForTable('the flag is gone', (lines) => lines.includes(line));
      assert.deepEqual(await askFromMany(vip, 90), beforehand);
    });
  }
});

describe('a server leaves', () => {
  for (const [scheduler, isStable] of [
    ['mh', true],
    ['sh', false],
  ] as const) {
    test(`${scheduler}: ${isStable ? 'few' : 'many'} clients of the others have to move`, async () => {
      const name = `${scheduler}-leaving`;
      const vip = vipsOf(name)[0]?.[0] ?? '';
      const beforehand = await askFromMany(vip, 300);
      const server3 = network.realServers[2];
      assert.ok(server3);
      const manifest = scheduled.find((candidate) => candidate.name === name);
      assert.ok(manifest);
      director.write(
        `${name}.yaml`,
        manifestFolder([manifestOf({ ...manifest, weights: [100, 100] })])[`${name}.yaml`] ?? '',
      );
      await director.waitForTable('server3 is gone', (lines) =>
        lines.every((line) => !line.startsWith(`-a -t ${vip}:${port} -r ${server3.rip4}:`)),
      );
      const afterwards = await askFromMany(vip, 300);
      assert.deepEqual(serversOf(afterwards), ['server1', 'server2']);
      const kept = beforehand.flatMap(({ server }, index) =>
        server === 'server3' || server === undefined ? [] : [[server, afterwards[index]?.server] as const],
      );
      const moved = kept.filter(([old, now]) => old !== now).length / kept.length;
      // About 200 remain. Maglev's paper (section 5.3) promises a few percent; a table dealt out anew moves about half
      // (deviation 3.5 %).
      if (isStable) assert.ok(moved < 0.1, `${Math.round(moved * 100)} % moved`);
      else assert.ok(moved > 0.3, `${Math.round(moved * 100)} % moved`);
    });
  }
});
