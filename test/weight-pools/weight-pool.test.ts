import assert from 'node:assert/strict';
import { it } from 'node:test';
import { apiVersion, parseResource } from '../../src/api/index.ts';
import { WeightPool, type PoolServer } from '../../src/weight-pools/index.ts';

function server(address: string, storedWeight: number): PoolServer {
  const weights = { configuredWeight: 100, startWeight: 100, storedWeight };
  const states = { isServing: true, isKnown: true, isShared: false };
  return { address, name: address, podName: undefined, resources: undefined, ...weights, ...states };
}

it('a new pool continues with the stored weights of all its RealServers', () => {
  const spec = { ports: [{ port: 80 }], weightPolicy: { type: 'InFlight' } };
  const parsed = parseResource({ apiVersion, kind: 'VirtualService', metadata: { name: 'web' }, spec });
  assert.ok(parsed.ok && parsed.resource.kind === 'VirtualService');
  const pool = new WeightPool('default/web', parsed.resource.spec, 0);
  pool.setServersOfMany(
    new Map([
      ['default/old', [server('198.51.100.11', 40)]],
      ['default/new', [server('198.51.100.12', 160)]],
    ]),
  );
  pool.tick(1000);
  assert.deepEqual(
    [...pool.states()].map(({ weight }) => weight.effectiveWeight),
    [40, 160],
  );
});
