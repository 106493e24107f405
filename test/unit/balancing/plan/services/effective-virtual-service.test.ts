import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseResource, type VirtualServiceResource } from '#api';
import { effectiveVirtualService } from '#plan';
import { desire, errorsOf, virtualService, webKey } from '../world.ts';

const since = '2026-01-01T00:00:00Z';
const accepted = {
  addresses: [{ ip: '192.0.2.10', pool: 'public', since }],
  ports: [{ protocol: 'TCP', port: 80 }],
};
const withStatus = (resource: VirtualServiceResource, status: Readonly<Record<string, unknown>>) => ({
  ...resource,
  status,
});
const edited = virtualService('web', {
  addresses: undefined,
  addressFamilies: ['IPv6'],
  ports: [
    { name: 'http', port: 8080 },
    { name: 'https', port: 443 },
  ],
  scheduler: 'mh',
  persistence: { timeoutSeconds: 60 },
});

describe('what a director serves of a VirtualService', () => {
  it('is the accepted addresses and ports, and the rest of the newest spec', () => {
    const effective = effectiveVirtualService(withStatus(edited, accepted));
    assert.deepEqual(effective?.spec.addresses, [{ ip: '192.0.2.10' }]);
    assert.deepEqual(effective.spec.ports, [{ protocol: 'TCP', port: 80 }]);
    assert.equal(effective.spec.addressFamilies, undefined);
    const { services } = desire({ virtualServices: [effective] });
    assert.deepEqual([...services.keys()], [webKey]);
    assert.equal(services.get(webKey)?.config.scheduler, 'mh');
    assert.equal(services.get(webKey)?.config.persistenceTimeoutSeconds, 60);
  });

  for (const [what, status] of [
    ['no status', undefined],
    ['no addresses', { ports: accepted.ports }],
    ['no ports', { addresses: accepted.addresses }],
    ['nothing that reads', { addresses: [{ ip: '0x7f.1', since }], ports: [{ port: '80' }] }],
  ] as const) {
    it(`is nothing while the status has ${what}`, () => {
      const resource = status === undefined ? edited : withStatus(edited, status);
      assert.equal(effectiveVirtualService(resource), undefined);
    });
  }

  it('is judged like what a person wrote: a status gives nobody what no pool admits', () => {
    for (const ip of ['203.0.113.1', '127.0.0.1', '10.0.0.1']) {
      const lie = { ...accepted, addresses: [{ ip, since }] };
      const effective = effectiveVirtualService(withStatus(edited, lie));
      assert.ok(effective);
      const state = desire({ virtualServices: [effective] });
      assert.equal(state.services.size, 0);
      assert.match(errorsOf(state)[0] ?? '', /^Address(NotInPool|Reserved|OfDirector) web spec.addresses.0$/);
    }
  });

  it('is its own answer', () => {
    const resource = withStatus(edited, accepted);
    const effective = effectiveVirtualService(resource);
    assert.ok(effective);
    assert.deepEqual(effectiveVirtualService(effective), effective);
  });

  it('survives being written to a disk and read again', () => {
    const effective = effectiveVirtualService(withStatus(edited, accepted));
    const parsed = parseResource(JSON.parse(JSON.stringify(effective)));
    assert.ok(parsed.ok && parsed.resource.kind === 'VirtualService');
    assert.deepEqual(effectiveVirtualService(parsed.resource)?.spec, effective?.spec);
  });
});
