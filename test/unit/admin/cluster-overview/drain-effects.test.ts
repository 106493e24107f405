import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findUnserved } from '../../../../src/admin/cluster-overview/drain-effects.ts';

/** Drains the first of two pods, while the checks of the second fail in these IPVS services. */
function drainBeside(...services: readonly string[]): readonly string[] {
  const metadata = { namespace: 'shop', name: 'web' };
  const endpoints = [1, 2].map((last) => ({
    address: `10.0.0.${last}`,
    podName: `web-${last}`,
    phase: 'Serving',
  }));
  const ports = [80, 25].map((port) => ({ name: `p${port}`, protocol: 'TCP', port }));
  const failing = services.map((service) => ({
    service,
    realServer: '10.0.0.2:25',
    object: 'RealServer shop/web',
  }));
  const spec = { virtualServiceRef: { name: 'web' }, podSelector: {}, weight: 1 };
  return findUnserved(
    { kind: 'Pod', namespace: 'shop', name: 'web-1' },
    {
      virtualServices: new Map([['shop/web', { kind: 'VirtualService', metadata, spec: { ports } }]]),
      realServers: [{ kind: 'RealServer', metadata, spec, status: { counts: { total: 2 }, endpoints } }],
      directors: [{ name: 'n1', status: { failing } }],
      pods: new Map(),
      endpointSlices: [],
    },
  );
}

test('a drain counts the servers that are left for each port', () => {
  assert.deepEqual(drainBeside(), []);
  assert.deepEqual(drainBeside('TCP 192.0.2.1:25'), ['Port 25 of VirtualService shop/web']);
  assert.deepEqual(drainBeside('TCP 192.0.2.1:25', 'TCP 192.0.2.1:80'), ['VirtualService shop/web']);
  assert.deepEqual(drainBeside('mark 0x40000001 IPv4'), ['VirtualService shop/web']);
});
