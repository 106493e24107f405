import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import type { LabHost } from '../lab/host.ts';
import { addPods, podNetworks, removePods, runKubeProxy, type LabPod } from '../lab/kube-proxy.ts';
import { layOutNetwork, type LabNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { Eyes } from './director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from './director-objects.ts';

/**
 * A director on a node with kube-proxy in `iptables` mode, whose rules see each packet before IPVS does. `server1` is the
 * real server of every VirtualService, and the pods are those of Services.
 */

const nodePort = 30080;
/** One that a VirtualService has, too. */
const samePort = 31000;
let network: LabNetwork;
let pods: LabPod[];
let director: LabDirector;
let eyes: Eyes;
const sockets = new LabSockets();

/** Both addresses of a VirtualService. */
const vipsOf = (n: number): readonly [string, string] => [network.vip4(n), network.vip6(n)];
/** The last two are also in the status of a Service with `externalTrafficPolicy: Local`: one has its pods here, one has none. */
const [nat, dr, here, away] = [0, 1, 2, 3];
/** As a Service of type LoadBalancer has it: every packet gets an address of the director, and one server is a pod here. */
const cluster = 4;

before(async () => {
  network = await layOutNetwork({ realServers: 1 });
  const { director: node, realServers } = network;
  pods = await addPods(node, 2);
  for (const pod of pods) {
    await sockets.serve(pod, 'TCP', 8080);
    await sockets.serve(pod, 'TCP', 80);
  }
  for (const server of realServers) {
    await server.prepareForDirectReturn([dr, here, away].flatMap(vipsOf));
    await sockets.serve(server, 'TCP', 80);
    await sockets.serve(server, 'TCP', samePort);
  }
  const [first] = pods;
  assert.ok(first);
  const local = { port: 80, endpointPort: 8080, policy: 'Local' } as const;
  await runKubeProxy(node, [
    { name: 'OTHER', port: 80, nodePort, endpoints: [first.ip4, first.ip6], endpointPort: 8080 },
    { name: 'SAME', port: 80, nodePort: samePort, endpoints: [first.ip4, first.ip6], endpointPort: 8080 },
    { ...local, name: 'HERE', addresses: vipsOf(here), endpoints: [first.ip4, first.ip6] },
    { ...local, name: 'AWAY', addresses: vipsOf(away), endpoints: ['10.244.2.2', 'fd00:10:244:2::2'] },
  ]);
  const service = (name: string, n: number, spec: Readonly<Record<string, unknown>> = {}): string =>
    file(
      virtualService(name, '', {
        addresses: vipsOf(n).map((ip) => ({ ip })),
        forwarding: { method: 'DR' },
        ...spec,
      }),
      realServer(name, ['198.51.100.11', '2001:db8:5::11']),
    );
  const pace = { intervalSeconds: 1, timeoutSeconds: 1, failureThreshold: 2, successThreshold: 1 };
  director = new LabDirector(node, {
    'pool.yaml': objectText('AddressPool', 'lab', {
      ...clusterPool,
      realServerCIDRs: [...clusterPool.realServerCIDRs, podNetworks.IPv4, podNetworks.IPv6],
    }),
    'cluster.yaml': file(
      virtualService('cluster', '', {
        addresses: vipsOf(cluster).map((ip) => ({ ip })),
        forwarding: { method: 'NAT', sourceNAT: true },
      }),
      realServer('cluster', [first.ip4, first.ip6, '198.51.100.11', '2001:db8:5::11']),
    ),
    'nat.yaml': service('nat', nat, {
      forwarding: { method: 'NAT', sourceNAT: false },
      ports: [
        { name: 'http', port: 80 },
        { name: 'same', port: samePort },
      ],
    }),
    'dr.yaml': service('dr', dr),
    'here.yaml': service('here', here, { healthCheck: { tcp: {}, through: 'virtualService', ...pace } }),
    'away.yaml': service('away', away),
  });
  await director.start();
  eyes = new Eyes(node);
  const isBound = (vip: string): boolean => eyes.addressLines().some((line) => line.startsWith(`${vip}/`));
  await until('every address is bound', () => [nat, dr, here, away, cluster].flatMap(vipsOf).every(isBound));
  await until('the probed server is in', () => weights().every((weight) => weight === 100));
});

after(async () => {
  await director.stop();
  eyes.close();
  sockets.close();
  await removePods(network.director, pods);
  await network.remove();
});

/** Of the server whose probes go through its service. */
function weights(): (number | undefined)[] {
  const [ip4, ip6] = vipsOf(here);
  return [
    eyes.weight(`TCP ${ip4}:80`, '198.51.100.11:80'),
    eyes.weight(`TCP [${ip6}]:80`, '[2001:db8:5::11]:80'),
  ];
}

/** Three connections to each address. @returns who answered, or why none did, by address */
async function ask(n: number, port = 80, from: LabHost = network.client): Promise<readonly string[]> {
  const seen: string[] = [];
  for (const vip of vipsOf(n)) {
    const answers = new Set<string>();
    for (let count = 0; count < 3; count++) {
      const { server, outcome } = await sockets.ask(from, vip, port, { timeoutMs: 1000 });
      answers.add(server ?? outcome);
    }
    seen.push([...answers].toSorted().join(' '));
  }
  return seen;
}

const both = (answer: string): readonly string[] => [answer, answer];

/** While it runs, a rule of others hides those that lead packets past kube-proxy. */
async function withoutEvasion(chain: 'PREROUTING' | 'OUTPUT', work: () => Promise<void>): Promise<void> {
  const edit = async (operation: string): Promise<void> => {
    for (const command of ['iptables', 'ip6tables'])
      await network.director.check([command, '-t', 'raw', operation, chain, '-j', 'ACCEPT']);
  };
  await edit('-I');
  try {
    await work();
  } finally {
    await edit('-D');
  }
}

describe('beside kube-proxy', () => {
  it('a NodePort of another Service does not answer on virtual addresses', async () => {
    for (const n of [nat, dr]) assert.deepEqual(await ask(n, nodePort), both('ECONNREFUSED'));
    await withoutEvasion('PREROUTING', async () => {
      assert.deepEqual(await ask(nat, nodePort), both('pod1'), 'negative control');
    });
  });

  it('a port of a VirtualService is no NodePort, also when kube-proxy starts after the director', async () => {
    assert.deepEqual(await ask(nat, samePort), both('server1'));
    const pid = director.pid ?? assert.fail('no director runs');
    process.kill(pid, 'SIGSTOP');
    try {
      for (const command of ['iptables', 'ip6tables'])
        await network.director.check([command, '-t', 'nat', '-I', 'PREROUTING', '-j', 'KUBE-SERVICES']);
      assert.deepEqual(await ask(nat, samePort), both('pod1'), 'negative control');
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await until('the director comes first again', async () =>
      (await ask(nat, samePort)).every((answer) => answer === 'server1'),
    );
  });

  it('NAT keeps the address of clients, although kube-proxy drops what conntrack does not know', async () => {
    assert.deepEqual(await ask(nat), both('server1'));
    const pid = director.pid ?? assert.fail('no director runs');
    process.kill(pid, 'SIGSTOP');
    try {
      const drop = async (operation: string): Promise<void> => {
        for (const command of ['iptables', 'ip6tables'])
          await network.director.check([command, operation, 'FORWARD', '-j', 'KUBE-FORWARD']);
      };
      await network.director.sysctl({ 'net/ipv4/vs/conntrack': 0 });
      assert.deepEqual(await ask(nat), both('server1'), 'conntrack is not needed');
      await drop('-I');
      assert.deepEqual(await ask(nat), both('timeout'), 'negative control');
      await drop('-D');
      await network.director.sysctl({ 'net/ipv4/vs/conntrack': 1 });
    } finally {
      process.kill(pid, 'SIGCONT');
    }
  });

  it('clients get the servers of the VirtualService, also where a Service has its address', async () => {
    assert.deepEqual(await ask(here), both('server1'));
    assert.deepEqual(await ask(away), both('server1'));
    await withoutEvasion('PREROUTING', async () => {
      assert.deepEqual(await ask(here), both('pod1'), 'negative control: pods of the node take them');
      assert.deepEqual(await ask(away), both('timeout'), 'negative control: without pods they are dropped');
    });
  });

  it('pods of the node get what kube-proxy gives them', async () => {
    const [, second] = pods;
    assert.ok(second);
    assert.deepEqual(await ask(here, 80, second), both('pod1'));
  });

  it('a pod of the node is a real server like others, for clients outside, on the node and in its pods', async () => {
    const [, second] = pods;
    assert.ok(second);
    const seen = [
      await ask(cluster),
      await ask(cluster, 80, second),
      await ask(cluster, 80, network.director),
    ];
    assert.deepEqual(seen, [both('pod1 server1'), both('pod1 server1'), both('pod1 server1')]);
  });

  it('probes through a service reach its server and no pod', async () => {
    const [server] = network.realServers;
    assert.ok(server);
    const [ip4, ip6] = vipsOf(here);
    await server.ip([`addr del ${ip4}/32 dev lo`, `addr del ${ip6}/128 dev lo`]);
    await until('it is out', () => weights().every((weight) => weight !== 100));
    await withoutEvasion('OUTPUT', async () => {
      await until('negative control: a pod answers for it', () =>
        weights().every((weight) => weight === 100),
      );
    });
    await until('it is out again', () => weights().every((weight) => weight !== 100));
    await server.ip([`addr add ${ip4}/32 dev lo`, `addr add ${ip6}/128 dev lo nodad`]);
    await until('it is in', () => weights().every((weight) => weight === 100));
  });

  it('a director that does not have the address leaves its packets to kube-proxy', async () => {
    const pid = director.pid ?? assert.fail('no director runs');
    const [ip4, ip6] = vipsOf(here);
    process.kill(pid, 'SIGSTOP');
    try {
      await network.director.ip([`addr del ${ip4}/32 dev eth0`, `addr del ${ip6}/128 dev eth0`]);
      const { uplink } = network.director;
      await network.client.ip([
        `route add ${ip4}/32 via ${uplink.ip4}`,
        `route add ${ip6}/128 via ${uplink.ip6}`,
      ]);
      assert.deepEqual(await ask(here), both('pod1'));
    } finally {
      process.kill(pid, 'SIGCONT');
    }
  });
});
