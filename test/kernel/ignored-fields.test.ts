import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ignoredFields } from '../../src/balancing/plan/services/ignored-fields.ts';
import { LabDirector } from '../lab/director-process.ts';
import { formatManifest, manifestFolder } from '../lab/manifests.ts';
import { addManyClients, manyClients4 } from '../lab/many-clients.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { countByServer, LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { hasStatus, readStatus, sleep } from './director-eyes.ts';

/** Each warning about a setting that IPVS ignores, beside the packets that show it. */

let network: LabNetwork;
let director: LabDirector;
let validated: string;
const sockets = new LabSockets();

const udp = { ports: [{ port: 53, protocol: 'UDP' }] };
const onePacket = { ...udp, onePacket: true, scheduler: 'wrr', forwarding: { method: 'DR' } };
const twoPorts = [
  { name: 'a', port: 81 },
  { name: 'b', port: 82 },
];
const sticky = { portGrouping: 'Together', persistence: {}, ports: twoPorts };
const toPort80 = { ports: twoPorts.map(({ name }) => ({ name, port: 80 })) };
const limited = [{ upperThreshold: 2 }, { upperThreshold: 2 }];
const manyOn = (server: number) => ({
  addresses: Array.from({ length: 256 }, (_, host) => `10.${server}.${host}.1`),
});

/** How twelve clients spread, such as `12` or `6 6`. */
async function spread(vip: string, optionsOf = (_index: number) => ({}), port = 80): Promise<string> {
  const questions = Array.from({ length: 12 }, (_, index) => ({ vip, port, ...optionsOf(index) }));
  const { '(none)': refused, ...served } = countByServer(await sockets.askMany(network.client, questions, 1));
  return Object.values(served).join(' ') + (refused === undefined ? '' : ` and ${refused} refused`);
}
const spreadUdp = (vip: string) => spread(vip, () => ({ protocol: 'UDP' }), 53);
const spreadMany = (vip: string) => spread(vip, (index) => ({ from: manyClients4(index) }));

/** Drains the only server under a UDP flow. */
async function drainUnderFlow(vip: string, name: string): Promise<string> {
  const flow = await sockets.openDatagramClient(network.client, vip, { timeoutMs: 500 });
  assert.equal((await flow.ask(53)).outcome, 'answered');
  director.write(`${name}.yaml`, formatManifest(manifestOf(name, [{ state: 'Drained' }])));
  await sleep(4000);
  return (await flow.ask(53)).outcome;
}

/** By the name of the row: the VirtualService, its RealServers, what clients do, and what they get. */
const cases = {
  singleDestination: [{ scheduler: 'dh' }, [{}, {}], spreadMany, '12'],
  'udpNeverOpen-sed': [{ ...udp, scheduler: 'sed' }, [{}, {}], spreadUdp, '12'],
  'udpNeverOpen-nq': [{ ...udp, scheduler: 'nq' }, [{}, {}], spreadUdp, '12'],
  'udpNeverOpen-ovf': [{ ...udp, scheduler: 'ovf' }, [{ weight: 2 }, { weight: 2 }], spreadUdp, '12'],
  udpNeverOverloads: [{ ...udp, scheduler: 'lblcr' }, [{ weight: 2 }, { weight: 2 }], spreadUdp, '12'],
  onePacketUncounted: [{ ...onePacket, scheduler: 'wlc' }, [{}, {}], spreadUdp, '12'],
  onePacketReplies: [{ ...onePacket, forwarding: {} }, [{}], spreadUdp, ' and 12 refused'],
  onePacketLimit: [onePacket, limited, spreadUdp, '6 6'],
  onePacketDrain: [{ ...onePacket, drain: { udpSeconds: 60 } }, [{}], drainUnderFlow, 'timeout'],
  mixedDrain: [
    {
      ports: [twoPorts[0], { name: 'dns', ...udp.ports[0] }],
      portGrouping: 'Together',
      drain: { udpSeconds: 1 },
    },
    [{}],
    drainUnderFlow,
    'answered',
  ],
  noDrain: [{ ...udp, scheduler: 'dh', drain: { udpSeconds: 60 } }, [{}], drainUnderFlow, 'timeout'],
  persistentLimit: [{ persistence: {} }, limited, (vip) => spread(vip), '12'],
  cachedLimit: [{ scheduler: 'lblc' }, limited, spreadMany, '12'],
  hashedLimit: [{ scheduler: 'mh' }, limited, (vip) => spread(vip), '2 and 10 refused'],
  persistentPortHash: [
    { scheduler: 'sh', schedulerFlags: ['sh-port'], persistence: {} },
    [{}, {}],
    (vip) => spread(vip),
    '12',
  ],
  persistentTargetPort: [
    { ...sticky, sorryServer: { addresses: ['198.51.100.12'], port: 80 } },
    [{ weight: 0 }],
    (vip) => spread(vip, undefined, 81),
    ' and 12 refused',
  ],
  weights: [{ scheduler: 'rr' }, [{ weight: 1 }, { weight: 5 }], spreadMany, '6 6'],
  groups: [
    { scheduler: 'sed' },
    [
      { weight: 80, weightOf: 'Group' },
      { weight: 20, weightOf: 'Group' },
    ],
    spreadMany,
    '12',
  ],
  slowStartSteps: [
    { scheduler: 'wrr', slowStart: { durationSeconds: 10 } },
    [{ weight: 1 }],
    async (vip, name) => {
      await sleep(10_000);
      director.write(`${name}.yaml`, formatManifest(manifestOf(name, [{ weight: 1 }, { weight: 1 }])));
      await sleep(2000);
      return spread(vip);
    },
    '6 6',
  ],
  buckets: [{ scheduler: 'sh' }, [manyOn(1), manyOn(2)], spreadMany, '12'],
  'control-udp': [udp, [{}, {}], spreadUdp, '6 6'],
  'control-one-packet': [onePacket, [{}, {}], spreadUdp, '6 6'],
  'control-drain': [{ ...udp, drain: { udpSeconds: 60 } }, [{}], drainUnderFlow, 'answered'],
  'control-limit': [
    { scheduler: 'mh', schedulerFlags: ['mh-fallback'] },
    limited,
    (vip) => spread(vip),
    '2 2 and 8 refused',
  ],
  'control-one-port': [
    { ...sticky, ports: [{ port: 81 }] },
    [{ ports: [{ port: 80 }] }],
    (vip) => spread(vip, undefined, 81),
    '12',
  ],
  separated: [sticky, [toPort80, { weight: 0 }], (vip) => spread(vip, undefined, 82), '12'],
};

const names = Object.keys(cases).map((name) => name.toLowerCase());
const vipOf = (name: string): string => network.vip4(names.indexOf(name));

function manifestOf(name: string, servers = Object.values(cases)[names.indexOf(name)][1]) {
  return {
    name,
    service: {
      addresses: [{ ip: vipOf(name) }],
      ports: [{ port: 80 }],
      ...(Object.values(cases)[names.indexOf(name)][0] as object),
    },
    realServers: servers.map((spec, index) => ({ addresses: [network.realServers[index].rip4], ...spec })),
  };
}

before(async () => {
  network = await layOutNetwork({ realServers: 2 });
  await addManyClients(network);
  const direct = names.filter((name) => manifestOf(name).service.forwarding?.method === 'DR').map(vipOf);
  for (const server of network.realServers) {
    await server.prepareForDirectReturn(direct);
    await server.ip([`route add local 10.${server.number}.0.0/16 dev lo`]);
    await network.director.ip([`route add 10.${server.number}.0.0/16 via ${server.rip4}`]);
    await sockets.serve(server, 'TCP', 80);
    for (const address of [server.rip4, ...direct]) await sockets.serve(server, 'UDP', 53, { address });
  }
  await network.director.sysctl({ 'net/ipv4/icmp_ratelimit': 0 });
  director = new LabDirector(network.director, manifestFolder(names.map((name) => manifestOf(name))));
  director.edit('pool.yaml', '"realServerCIDRs":[', '"realServerCIDRs":["10.0.0.0/14",');
  const { code, stdout, stderr } = await director.command(['validate', director.manifests]);
  validated = stdout + stderr;
  assert.equal(code, 0, validated);
  await director.start();
  await until('it has a status', () => hasStatus(director));
});

after(async () => {
  await director.stop();
  sockets.close();
  await network.remove();
});

const problemsOf = (name: string) =>
  readStatus(director).problems.filter(({ object }) => object === `VirtualService default/${name}`);

test('every row has a case', () => {
  const covered = Object.keys(cases).map((name) => name.split('-')[0]);
  assert.deepEqual(
    Object.keys(ignoredFields).filter((name) => !covered.includes(name)),
    [],
  );
});

for (const [title, [{ scheduler = 'wlc' }, , act, expected]] of Object.entries(cases))
  test(title, async () => {
    const name = title.toLowerCase();
    const messages = problemsOf(name).map(({ message }) => message);
    if (name.startsWith('control')) assert.deepEqual(messages, []);
    else {
      const text = ignoredFields[title.split('-')[0]]?.describe(scheduler) ?? 'keeps its clients separately';
      assert.ok(
        messages.some((message) => message.includes(text)),
        messages.join(),
      );
      assert.ok(validated.replaceAll(/\s+/g, ' ').includes(text), validated);
    }
    assert.equal(await act(vipOf(name), name), expected);
  });

test('servers that closed connections have filled are shown as full, until they have room', async () => {
  await spread(vipOf('control-limit'));
  await until('the status says so', () => problemsOf('control-limit')[0]?.reason === 'RealServersFull');
  const { stdout } = await director.command([
    'inspect',
    'control-limit',
    '--state-dir',
    director.stateDirectory,
  ]);
  assert.match(stdout, /2 of 2 are up, 2 full[^]* Full: /);
  director.edit('control-limit.yaml', /"upperThreshold": 2/g, '"upperThreshold": 20');
  await until('the warning ends', () => problemsOf('control-limit').length === 0);
});

test('the director sends no netlink message that SELinux does not know', async () => {
  const log = await network.director.check(['dmesg']);
  assert.match(log, /IPVS/);
  assert.doesNotMatch(log, /unrecognized netlink message/);
});
