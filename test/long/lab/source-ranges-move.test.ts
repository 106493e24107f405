/** Two directors have the rules that kube-proxy writes for a Service with source ranges and `ipMode: VIP`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { ownerKindAnnotation } from '#plan';
import { Eyes, sleep } from '../../kernel/director-eyes.ts';
import { layOutPair } from '../../kernel/director-pair.ts';
import { iptables, MovingPair, noneLost } from '../../kernel/planned-move.ts';
import { runKubeProxy } from '../../lab/kube-proxy.ts';
import type { LabNetwork } from '../../lab/network.ts';
import { holdConnections } from '../../lab/traffic.ts';
import { until } from '../../support/until.ts';

const range = '192.0.2.0/24';
const annotations = `, annotations: { ${ownerKindAnnotation}: Service }`;

let network: LabNetwork;
let pair: MovingPair;

before(async () => {
  network = await layOutPair(3);
  for (const host of network.directors) await runKubeProxy(host, []);
  pair = await MovingPair.start(network, undefined, (text) =>
    // The third server is kept for DR.
    text
      .replaceAll(`,"${network.realServers[2]?.rip4}"`, '')
      .replaceAll(
        /(kind: VirtualService\nmetadata: \{ name: \w+) \}\nspec: \{/g,
        `$1${annotations} }\nspec: {"sourceRanges":["${range}"],`,
      ),
  );
  const service = `-d ${network.vip4(0)},${network.vip4(1)} -p tcp --dport 7`;
  const rules = [
    '-N KUBE-PROXY-FIREWALL',
    `-A KUBE-PROXY-FIREWALL ${service} -j DROP`,
    ...['INPUT', 'FORWARD', 'OUTPUT'].map(
      (chain) => `-I ${chain} -m conntrack --ctstate NEW -j KUBE-PROXY-FIREWALL`,
    ),
    // Nobody has this address, so a client that kube-proxy takes from the directors is lost.
    `-t nat -I PREROUTING -s ${range} ${service} -j DNAT --to-destination 198.51.100.99`,
  ];
  for (const host of network.directors) for (const rule of rules) await iptables(host, rule);
});
after(async () => {
  pair.close();
  await network.remove();
});

async function canConnect(): Promise<boolean> {
  const connect = `timeout 2 bash -c '</dev/tcp/${network.vip4(0)}/7' && echo connected`;
  return (await network.client.run(['sh', '-c', connect])).stdout.includes('connected');
}

it('admitted clients connect, and their connections survive a planned move', async () => {
  await until('a client connects', canConnect);
  assert.deepEqual(await pair.countLostDuring(() => pair.move()), noneLost);
  assert.ok(await canConnect());
});

function editManifests(edit: (text: string) => string): void {
  for (const director of pair.directors)
    director.write('all.yaml', edit(readFileSync(join(director.manifests, 'all.yaml'), 'utf8')));
}

it('they connect by DR while the last NAT server drains, as after a change to Local', async (context) => {
  const vip = network.vip4(0);
  const [leaving, , next] = network.realServers;
  assert.ok(leaving && next);
  await next.prepareForDirectReturn([vip]);
  const held = await holdConnections(network.client, { host: vip, port: 7, connections: 4, everyMs: 1000 });
  const eyes = new Eyes((await pair.roles())[0].host);
  context.after(async () => {
    eyes.close();
    await held.stop();
  });
  await sleep(2000);
  // Only the first VirtualService changes.
  editManifests((text) =>
    text
      .replace('"method":"NAT","sourceNAT":true', '"method":"DR"')
      .replace(/"addresses":\["198[^\]]+/, `"addresses":["${next.rip4}"`),
  );
  const has = (pattern: RegExp): boolean => eyes.tableLines().some((line) => pattern.test(line));
  await until('a server has DR', () => has(/"DR","weight":[1-9]/));
  await until('a client connects', canConnect, { timeoutMs: 15_000 });
  const direct = await holdConnections(network.client, { host: vip, port: 7, connections: 4, everyMs: 200 });
  await sleep(3000);
  const { opened, broken } = await direct.stop();
  assert.deepEqual({ opened, broken }, { opened: 4, broken: 0 });
  assert.ok(has(new RegExp(`${vip}:7 > ${leaving.rip4}:7 .*"NAT","weight":0`)), eyes.tableLines().join('\n'));
});

it('the firewall drops the clients of a VirtualService that belongs to no Service: the control', async () => {
  assert.ok(await canConnect());
  editManifests((text) => text.replaceAll(annotations, ''));
  await until('no client connects', async () => !(await canConnect()), { timeoutMs: 15_000 });
});
