import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { withdrawUnservedVips } from '#plan';
import { addressPool, desire, realServer, virtualService } from '../world.ts';

describe('a routed VIP without a working real server', () => {
  const server = (more: object = {}) => realServer('a', 'web', ['10.0.0.5'], more);
  const asked = { announce: { routed: { withdrawWithoutServers: true } } };
  const cases: Readonly<Record<string, readonly [pool: object, servers: unknown[], device: string]>> = {
    'stays by default': [{ announce: { routed: {} } }, [], 'lvs0'],
    'is withdrawn if its pool says so': [asked, [], 'lo'],
    'is withdrawn if its servers have no weight': [asked, [server({ weight: 0 })], 'lo'],
    'returns with its first server': [asked, [server()], 'lvs0'],
    'stays if it is a floating address': [{ ...asked, floatingAddresses: ['203.0.113.10'] }, [], 'lvs0'],
  };
  for (const [what, [pool, realServers, device]] of Object.entries(cases))
    it(what, () => {
      const desired = desire({
        addressPools: [addressPool('routed', { addresses: ['203.0.113.0/24'], ...pool })],
        virtualServices: [virtualService('web', { addresses: [{ ip: '203.0.113.10' }] })],
        realServers,
      });
      assert.deepEqual(
        withdrawUnservedVips(desired).vips.map((binding) => binding.device),
        [device],
      );
    });
});
