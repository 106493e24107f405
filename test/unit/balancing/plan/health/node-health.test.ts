import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { IpAddress } from '#base';
import type { DirectorFacts } from '#plan';
import { ModelDirector, clusterFacts, endpoint, podServer, slice, virtualService } from '../world.ts';
import { HealthWorld, service } from './health-world.ts';

/** Nodes of pods as real servers: `1` has the address 10.0.1.1. */

const nodes = Object.fromEntries([1, 2].map((n) => [`n${n}`, { addresses: [`10.0.1.${n}` as IpAddress] }]));
const facts: DirectorFacts = {
  ...clusterFacts,
  uplinks: [],
  cluster: { nodeAddresses: [], podCidrs: [], serviceCidrs: [], apiServerAddresses: [], nodes },
};
const app = podServer('app', 'web');
const web = virtualService('web', {
  forwarding: { method: 'DR', deliverTo: 'Node' },
  healthCheck: { http: {}, port: 32_000 },
});

/** @param pods the nodes of pods, with `-` for one that ends and still serves */
const objects = (...pods: readonly string[]) => ({
  facts,
  virtualServices: [web],
  realServers: [app],
  realServerSlices: [
    slice(
      app,
      pods.map((pod, index) => {
        const isEnding = pod.endsWith('-');
        const state = isEnding ? { phase: 'Draining', lastResort: true } : {};
        return endpoint(`10.244.1.${index + 1}`, { nodeName: pod.replace('-', ''), ...state });
      }),
    ),
  ],
});

it('nodes of a new service get clients when they have had time to write their rules', () => {
  const world = new HealthWorld(objects('n1', 'n2')).up();
  assert.equal(world.weights(), '1: out, 2: out');
  assert.equal(world.wakeAtMs, world.nowMs + 3000);
  assert.equal(world.after(3000).weights(), '1: 100, 2: 100');
  // A node that joins later has the rules already.
  assert.equal(world.want(objects('n1', 'n2', 'n2')).weights(), '1: 100, 2: 200');
});

it('the time for their rules begins when the first node of a new service says that it has pods', () => {
  const world = new HealthWorld(objects('n1', 'n2')).after(10_000);
  assert.deepEqual([world.weights(), world.wakeAtMs], ['1: out, 2: out', undefined]);
  assert.equal(world.up(2).after(2000).weights(), '1: out, 2: out');
  assert.equal(world.after(1000).weights(), '1: out, 2: 100');
  // The others need none: the address is known to all nodes by now.
  assert.equal(world.up(1).weights(), '1: 100, 2: 100');
});

it('a Service that becomes Local waits for the rules of the nodes, too', () => {
  const toPods = { ...objects('n1'), virtualServices: [virtualService('web')] };
  const world = new HealthWorld(toPods);
  assert.equal(world.weights(), '1: 100');
  assert.equal(world.want(objects('n1')).up().weights(), '1: out');
  assert.equal(world.after(3000).weights(), '1: 100');
});

it('a director that starts again sends clients on to the nodes that it has in the kernel', () => {
  const director = new ModelDirector().read(objects('n1'));
  director.pass();
  assert.deepEqual(director.host.weights(service), { '10.0.1.1:80': 100 });
  assert.equal(new HealthWorld(objects('n1'), director.host.table).weights(), '1: 100');
});

it('a node whose pods come and go is no node that fails often', () => {
  const world = new HealthWorld(objects('n1', 'n2')).up().after(3000);
  for (let round = 0; round < 4; round++) {
    world.want(objects('n1-', 'n2')).after(1000);
    world.want(objects('n1', 'n2')).after(1000);
    assert.equal(world.up(1).weights(), '1: 100, 2: 100', `round ${round}`);
  }
});

it('the last pods serve while they end, though the health port of their node says that it has none', () => {
  const world = new HealthWorld(objects('n1')).up().after(3000);
  assert.equal(world.want(objects('n1-')).after(5000).weights(), '1: 100');
});
