import assert from 'node:assert/strict';
import { it } from 'node:test';
import { defaultQuotas, makeQuotas } from '#cluster';
import { SwitchServices } from '../../../../src/controller/gateways/switch-services.ts';

/** @param counts the ports that each Gateway has */
function askWith(
  counts: Readonly<Record<string, number>>,
  gateway: string,
  count: number,
  quotas = defaultQuotas,
): string {
  const services = new Map<string, object>();
  const store = { get: (key: string) => services.get(key), values: () => services.values() };
  const switches = new SwitchServices({ services: { store }, namespace: 'lvs', quotas });
  for (const [key, length] of Object.entries(counts))
    services.set(`lvs/${switches.refOf(key).name}`, { gateway: key, ports: Array.from({ length }) });
  const [problem] = switches.checkPortQuotas(gateway, count);
  return problem === undefined ? 'fits' : `${problem.reason}: ${problem.message}`;
}

it('the Gateways of a namespace share a quota of ports', () => {
  const counts = { 'b/one': 200, 'b/two': 55, 'bb/one': 100 };
  assert.equal(askWith(counts, 'b/new', 1), 'fits');
  assert.equal(askWith(counts, 'b/two', 56), 'fits');
  assert.match(askWith(counts, 'b/new', 2), /^LimitExceeded: .* namespace b .* 256 ports/);
  assert.equal(
    askWith(
      counts,
      'b/new',
      2,
      makeQuotas(() => 357),
    ),
    'fits',
  );
  assert.equal(askWith(counts, 'a/new', 64), 'fits');
});

it('beyond the total, a Gateway keeps its ports and gets no more', () => {
  const counts = { 'a/one': 2, 'b/one': 1200 };
  assert.equal(askWith(counts, 'a/one', 2), 'fits');
  assert.equal(askWith(counts, 'b/one', 1199), 'fits');
  assert.match(askWith(counts, 'a/one', 3), /^LimitExceeded: .* all namespaces .* 1000 ports/);
});
