/** The controller writes the VirtualServices of existing Services in any order, and decides at any time in between. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import * as fc from 'fast-check';
import { parseService } from '#cluster';
import { addressOwnersOf } from '../../../../src/controller/address-owners.ts';
import { translateService } from '../../../../src/controller/services/service-objects.ts';
import { History } from '../history.ts';

const address = fc.integer({ min: 10, max: 15 }).map((last) => `192.0.2.${last}`);
const wishes = fc.record({
  namespace: fc.constantFrom('shop', 'team'),
  port: fc.constantFrom(80, 443),
  age: fc.nat(2),
  source: fc.constantFrom('none', 'none', 'spec', 'ours', 'metallb', 'status', 'backup'),
  ip: address,
});
type Wish = typeof wishes extends fc.Arbitrary<infer T> ? T : never;

function serviceOf({ namespace, port, age, source, ip }: Wish, name: string) {
  const annotations = {
    ours: { 'networking.lvs-operator.io/addresses': ip },
    metallb: { 'metallb.io/loadBalancerIPs': ip },
    backup: { 'lvs-operator.io/assigned-addresses': `${namespace}/${name}=${ip}` },
  }[source as string];
  return parseService({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace, name, uid: name, creationTimestamp: `2025-01-01T00:00:0${age}Z`, annotations },
    spec: { type: 'LoadBalancer', ports: [{ port }], ...(source === 'spec' ? { loadBalancerIP: ip } : {}) },
    status: { loadBalancer: { ingress: source === 'status' ? [{ ip }] : [] } },
  });
}

/** @returns the addresses of each Service */
function outcome(all: readonly Wish[], steps: readonly { index: number; decides: boolean }[]) {
  const history = new History({ comparesParts: false });
  history.pool('public', ['192.0.2.10-192.0.2.29']);
  history.director('a');
  const services = all.map((wish, index) => serviceOf(wish, `s${index}`));
  const kinds = { services: { store: services }, gateways: { store: [] } };
  for (const owner of addressOwnersOf(kinds as never, true).list()) history.owners.set(owner.key, owner);
  for (const { index, decides } of steps) {
    const service = services[index] ?? assert.fail();
    const desired = translateService(service);
    assert.equal(desired.kind, 'served');
    history.nowMs += 1000;
    history.service(service.name, desired.objects[0]?.specWithoutDefaults, service.namespace);
    if (decides) history.write(history.decide());
  }
  history.settle({ directors: ['a'] });
  return services.map(({ namespace, name }) => history.vips(name, namespace));
}

it('gives the same named addresses in every order, and chooses none of them for another', async () => {
  const cases = fc.array(wishes, { minLength: 2, maxLength: 7 }).chain((all) => {
    const { length } = all;
    return fc.record({
      all: fc.constant(all),
      order: fc.shuffledSubarray([...all.keys()], { minLength: length }),
      decides: fc.array(fc.boolean(), { minLength: length, maxLength: length }),
    });
  });
  await fc.assert(
    fc.property(cases, ({ all, order, decides }) => {
      const atOnce = outcome(
        all,
        all.map((_, index) => ({ index, decides: false })),
      );
      const shuffled = outcome(
        all,
        order.map((index, step) => ({ index, decides: decides[step] === true })),
      );
      const claimed = all.filter(({ source }) => source !== 'none').map(({ ip }) => ip);
      for (const [index, { source, ip }] of all.entries()) {
        const [got] = shuffled[index] ?? [];
        if (source === 'none') assert.ok(got !== undefined && !claimed.includes(got), `s${index} has ${got}`);
        else assert.equal(got === ip, atOnce[index]?.[0] === ip, `s${index} has ${got}`);
        if (source !== 'none' && source !== 'backup') assert.ok(got === undefined || got === ip);
        if (source !== 'none' && claimed.filter((other) => other === ip).length === 1) assert.equal(got, ip);
      }
    }),
    { numRuns: 60, seed: 1 },
  );
});
