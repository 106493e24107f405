import assert from 'node:assert/strict';
import { it } from 'node:test';
import { listReportTargets } from '../../../../src/director/endpoint/report-targets.ts';
import { desire, realServer, virtualService } from '../../balancing/plan/world.ts';

it('servers are asked for their load as the policy says, although an edit of it changes no IPVS service', () => {
  const realServers = [realServer('one', 'web', ['10.0.0.11'])];
  const endpoints = [undefined, { port: 9500 }, { port: 9501 }, undefined];
  const ports = endpoints.map((endpoint) => {
    const metrics = endpoint
      ? { source: 'Endpoint', endpoint }
      : { source: 'Prometheus', prometheus: { query: 'up', windowSeconds: 10 } };
    const virtualServices = [virtualService('web', { weightPolicy: { type: 'CapacityEstimate', metrics } })];
    return listReportTargets(desire({ virtualServices, realServers })).map(({ port }) => port);
  });
  assert.deepEqual(ports, [[], [9500], [9501], []]);
});
