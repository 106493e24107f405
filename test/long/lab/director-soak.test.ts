import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Eyes, readStatus, sleep } from '../../kernel/director-eyes.ts';
import { clusterPool, file, objectText, realServer, virtualService } from '../../kernel/director-objects.ts';
import { askEndpoint } from '../../lab/ask-endpoint.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { layOutNetwork } from '../../lab/network.ts';
import { LabSockets } from '../../lab/sockets.ts';
import { until } from '../../support/until.ts';
import { nameOf, serverOf, Soak, vipOf } from '../soak.ts';

const pool = objectText('AddressPool', 'lab', {
  ...clusterPool,
  addresses: ['198.18.0.0/16', '2001:db8:c::1000-2001:db8:c::1fff'],
  realServerCIDRs: ['10.77.0.0/16', '2001:db8:5::/64'],
  keepReleasedSeconds: 3600,
});

/** In a namespace of its own: healthy and failing servers, weights, marks, SNAT, an on-link VIP and mistakes. */
function manifestOf(round: number): string {
  const name = (index: number): string => `${nameOf(round)}-${index}`;
  const specs = [
    { healthCheck: { tcp: {}, intervalSeconds: 1 }, weightPolicy: { type: 'InFlight' }, scheduler: 'wlc' },
    { healthCheck: { http: { port: 81 }, intervalSeconds: 1 } },
    {
      portGrouping: 'Together',
      ports: [
        { name: 'http', port: 80 },
        { name: 'tls', port: 443 },
      ],
    },
    { forwarding: { method: 'NAT', sourceNAT: true } },
    { addresses: [{ ip: `203.0.113.${100 + round}` }] },
    { addresses: [{ ip: `2001:db8:c::1${100 + round}` }] },
  ];
  return file(
    ...specs.flatMap((spec, index) => [
      virtualService(name(index), vipOf(round, index), spec),
      realServer(
        name(index),
        index === 5 ? `2001:db8:5::${100 + round}` : [0, 10].map((more) => serverOf(round, index + more)),
      ),
    ]),
    realServer(name(9), serverOf(round, 9)),
  ).replaceAll('metadata: { ', `metadata: { namespace: ${nameOf(round)}, `);
}

test('a director has not grown after a day of names that never return', { timeout: 7_200_000 }, async (t) => {
  const network = await layOutNetwork({ realServers: 1 });
  const [server] = network.realServers;
  const sockets = new LabSockets();
  const eyes = new Eyes(network.director);
  const soak = new Soak();
  t.after(async () => {
    for (const one of [sockets, eyes, soak]) one.close();
    await network.remove();
  });
  await server.ip(['route add local 10.77.0.0/16 dev lo']);
  await network.director.ip([`route add 10.77.0.0/16 via ${server.rip4}`]);
  await network.client.ip([`route add 198.18.0.0/16 via ${network.director.uplink.ip4}`]);
  await sockets.serve(server, 'TCP', 80);
  const director = new LabDirector(network.director, { 'pool.yaml': pool });
  const { pid = assert.fail() } = director.spawn(soak.env);
  await director.waitForLog(/director serves/);
  const subject = {
    pid,
    add: async (round: number) => {
      director.write(`${nameOf(round)}.yaml`, manifestOf(round));
      const isServed = async () =>
        eyes.table().has(`TCP ${vipOf(round, 0)}:80`) &&
        (await sockets.ask(network.client, vipOf(round, 0), 80, { timeoutMs: 500 })).outcome === 'answered';
      await director.waitUntil('a client is served', isServed, { timeoutMs: 60_000 });
    },
    remove: async (round: number) => {
      director.remove(`${nameOf(round)}.yaml`);
      await sleep(2000);
    },
    scrape: async () => (await askEndpoint(sockets, network.director, { path: '/metrics' })).body,
    measureState: async () => {
      await until('the drains have ended', () => readStatus(director).counts.drains === 0, {
        timeoutMs: 300_000,
      });
      await sleep(15_000);
      const names = readdirSync(director.stateDirectory, { recursive: true, encoding: 'utf8' });
      const sizes = names.map((name) => [name, statSync(join(director.stateDirectory, name)).size]);
      return Object.fromEntries(sizes);
    },
  };
  await soak.run(subject);
});
