import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import type { DirectorHost } from '../lab/network.ts';
import { NodeRig } from './node-rig.ts';

/**
 * A Service with `externalTrafficPolicy: Local` whose pods are on a node, and on the nodes of two directors that both have its
 * address. Routers choose between these.
 */

let rig: NodeRig;

before(async () => {
  rig = await NodeRig.start([1], [1, 1]);
  // Under wrr, the damper would take clients from a pod that a busy machine has held up.
  await rig.createService({}, { 'networking.lvs-operator.io/scheduler': 'rr' });
  await rig.startPods(...rig.nodes.flatMap(({ pods }) => pods));
});
after(() => rig.close());

/** As a router that has another way to the address now. */
async function leadTo({ uplink }: DirectorHost): Promise<void> {
  await rig.operator.network.client.ip([
    `route replace ${rig.vip}/32 via ${uplink.ip4}`,
    `route replace ${rig.vip6}/128 via ${uplink.ip6}`,
  ]);
}

/** Both processes are stopped while this runs, so they mend nothing, and no health check fails. */
async function withoutDirectors(work: () => Promise<void>): Promise<void> {
  const { director, second } = rig.operator;
  const processes = [director, second].flatMap((each) => each?.pid ?? []);
  for (const pid of processes) process.kill(pid, 'SIGSTOP');
  try {
    await work();
  } finally {
    for (const pid of processes) process.kill(pid, 'SIGCONT');
  }
}

/** Packets that directors have sent to the pods of directors. */
async function sentToDirectors(): Promise<number> {
  const texts = await Promise.all(
    rig.operator.network.directors.map((director) => director.check(['cat', '/proc/net/dev'])),
  );
  const counts = texts.map((text) => /lvs-out:(.*)/.exec(text)?.[1]?.trim().split(/\s+/)[9]);
  return counts.reduce((sum, count) => sum + Number(count), 0);
}

it('each director spreads clients evenly over all pods, its own and those of the other one included', async () => {
  for (const director of rig.operator.network.directors) {
    await leadTo(director);
    await rig.untilServing(...rig.nodes.flatMap(({ pods }) => pods));
    for (const vip of [rig.vip, rig.vip6])
      assert.deepEqual(Object.values(await rig.ask(60, vip)), [20, 20, 20], `${director.name} ${vip}`);
  }
});

it('open connections go on at a director that does not know them, with the scheduler mh', async () => {
  const { client, directors } = rig.operator.network;
  const [first, second] = directors;
  assert.ok(first && second);
  await rig.annotate({ 'networking.lvs-operator.io/scheduler': 'mh' });
  await leadTo(first);
  await rig.untilScheduled('mh');
  // The first director never sees a moved connection end, so its source port must not be used again.
  let fromPort = 20_000;
  const moveAll = async () => {
    await leadTo(first);
    const held = await Promise.all(
      Array.from({ length: 60 }, (_, index) =>
        rig.sockets.hold(client, index % 2 === 0 ? rig.vip : rig.vip6, 80, { fromPort: fromPort++ }),
      ),
    );
    assert.equal(new Set(held.map(({ server }) => server)).size, 3, 'all pods have some of them');
    await leadTo(second);
    const answered = await Promise.all(held.map(({ socket }) => rig.answers(socket)));
    for (const { socket } of held) socket.destroy();
    return answered.filter((isAnswered) => isAnswered).length;
  };
  assert.equal(await moveAll(), 60);
  await withoutDirectors(async () => {
    await second.sysctl({ 'net/ipv4/vs/sloppy_tcp': 0 });
    assert.equal(await moveAll(), 0, 'negative control');
    await second.sysctl({ 'net/ipv4/vs/sloppy_tcp': 1 });
  });
});

it('serves with all of its pods on directors', async () => {
  const [worker, ...directors] = rig.nodes;
  assert.ok(worker);
  await rig.setPods(undefined, ...worker.pods);
  await rig.untilServing(...directors.flatMap(({ pods }) => pods));
});

it('packets that no Service takes on a director end there, and go in no circles', async () => {
  const { directors } = rig.operator.network;
  const run = (...argv: readonly string[]) =>
    Promise.all(directors.map((director) => director.check(['iptables', ...argv])));
  const countPasses = async (outcome: string): Promise<number> => {
    const before = await sentToDirectors();
    assert.deepEqual(Object.keys(await rig.ask(4)), [outcome]);
    return (await sentToDirectors()) - before;
  };
  await withoutDirectors(async () => {
    await run('-t', 'nat', '-I', 'PREROUTING', '-i', 'lvs-in', '-j', 'ACCEPT');
    try {
      // A client repeats its packet after a second.
      const passes = await countPasses('timeout');
      assert.ok(passes > 0 && passes <= 8, `${passes}`);
      await run('-F', 'LVS-STRAY');
      // A router on the way says that the packet has become too old.
      const circling = await countPasses('EHOSTUNREACH');
      assert.ok(circling > 100, `negative control: ${circling}`);
    } finally {
      await run('-t', 'nat', '-D', 'PREROUTING', '-i', 'lvs-in', '-j', 'ACCEPT');
    }
  });
  await rig.untilServing(...rig.nodes.slice(1).flatMap(({ pods }) => pods));
});

it('needs rp_filter=2 where packets come to the pods of a director (negative control)', async () => {
  const { directors } = rig.operator.network;
  const set = async (value: number) => {
    for (const director of directors) await director.sysctl({ 'net/ipv4/conf/lvs-in/rp_filter': value });
  };
  // The kernel takes the higher one of this and `all`.
  await withoutDirectors(async () => {
    await set(1);
    assert.deepEqual(Object.keys(await rig.ask(4)), ['timeout']);
    await set(2);
  });
  assert.ok(!Object.keys(await rig.ask(4)).includes('timeout'));
});
