import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Caches } from '#base';
import { FitnessMonitor } from '../../../../src/director/fitness/fitness-monitor.ts';
import { applyHealth, listServiceReach, noHealthMemory } from '#plan';
import { RecordingLogger } from '../../lib/kube/objects.ts';
import { addressPool, desire, realServer, virtualService } from '../../balancing/plan/world.ts';

const [one, two, three] = ['192.0.2.10', '192.0.2.11', '192.0.2.12'];

/** Judges a director beside a fit routed master. Namespace a has the first two VIPs, and b the third. */
function judge({ failing = [] as string[], hasRoute = (_ip: string): boolean => true, node = {} }) {
  const owners = ['a', 'a', 'b'].map((namespace) => ({ namespace }));
  const declared = desire({
    addressPools: [addressPool('routed', { announce: { routed: {} } })],
    virtualServices: [one, two, three].map((ip, at) => {
      const check = failing.includes(owners[at].namespace) && { healthCheck: { tcp: {} } };
      return virtualService(`s${at}`, { addresses: [{ ip }], ...check }, owners[at]);
    }),
    realServers: owners.map((owner, at) =>
      realServer(`s${at}`, `s${at}`, [`10.0.0.1${at}`, `10.0.0.2${at}`], {}, owner),
    ),
  });
  const probe = (isUp: boolean, memory = noHealthMemory) => {
    const reason = isUp ? undefined : 'ConnectTimeout';
    const observations = {
      stateOf: () => ({ isUp, reason, isProven: true, sinceMs: 0 }),
      kernelWeightOf: () => 1,
    };
    return applyHealth({ desired: declared, observations, memory, nowMs: 0 });
  };
  const { desired: effective, memory: health } = probe(false, probe(true).memory);
  assert.equal(health.isolation, failing.length === 0 ? undefined : 'MostServersFail');
  let nowMs = 0;
  const host = { failover: { hasOtherRoutedMaster: true }, traffic: { hasRoute }, state: { addresses: [] } };
  const clock = { monotonicMs: () => (nowMs += 30_000) };
  const monitor = new FitnessMonitor(
    { host, clock, nodeName: 'own', logger: new RecordingLogger() },
    new Caches(),
  );
  const facts = { peers: [{ ip: '10.0.0.1' }, { ip: '10.0.0.2' }], nodes: { own: node } };
  const situation = { sourceSnapshot: { cluster: { facts }, isComplete: true }, declared, effective, health };
  monitor.evaluate(situation);
  const reach = listServiceReach(
    declared,
    health,
    { deadLinkTo: () => undefined },
    undefined,
    monitor.unroutedServices,
  );
  const { withdrawn, unfitProblem } = monitor.evaluate(situation);
  return [
    withdrawn,
    unfitProblem?.reason,
    reach.flatMap(({ vips, hasNoWorkingServer }) => (hasNoWorkingServer ? vips : [])),
  ];
}

it('the only namespace with health checks cannot withdraw the VIPs of another', () => {
  assert.deepEqual(judge({ failing: ['a'] }), [new Set([one, two]), undefined, [one, two]]);
  assert.deepEqual(judge({ failing: ['a', 'b'] }), ['All', 'Isolated', [one, two, three]]);
});

it('a service without a route to any server is lost, for routers and for the election', () => {
  const hasRoute = (ip: string) => !['10.0.0.10', '10.0.0.20', '10.0.0.11'].includes(ip);
  assert.deepEqual(judge({ hasRoute }), [new Set([one]), undefined, [one]]);
});

it('a node without a pod network gives up every VIP', () =>
  assert.deepEqual(judge({ node: { isNetworkUnavailable: true } }), ['All', 'NetworkUnavailable', []]));
