import assert from 'node:assert/strict';
import { it } from 'node:test';
import { desire, virtualService } from '../world.ts';

it('an HTTP check at the port of a UDP service is warned of, unless it names a port', () => {
  const warnings = (healthCheck: object, protocol = 'UDP') =>
    desire({ virtualServices: [virtualService('dns', { ports: [{ port: 53, protocol }], healthCheck })] })
      .rejections.filter(({ severity }) => severity === 'warning')
      .map(({ reason }) => reason);
  for (const check of [{ http: {} }, { smtp: {} }, { grpc: {} }])
    assert.deepEqual(warnings(check), ['HealthCheckPort']);
  for (const check of [
    { http: {}, port: 8080 },
    { https: {} },
    { tcp: {} },
    { dns: { name: 'example.org' } },
  ])
    assert.deepEqual(warnings(check), []);
  assert.deepEqual(warnings({ http: {} }, 'TCP'), []);
});
