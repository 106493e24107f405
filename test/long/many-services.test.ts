import assert from 'node:assert/strict';
import { it } from 'node:test';
import { stringify } from 'yaml';
import { runProduct } from '../unit/cli/run-product.ts';
import { ownObject } from '../support/objects.ts';

/** An object as `kubectl get` prints it. */
function objectOf(kind: string, name: string, spec: object): object {
  const applied = ownObject(kind, name, spec);
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': `${JSON.stringify(applied)}\n` };
  return { ...applied, metadata: { annotations, generation: 1, name, resourceVersion: '1' } };
}

const pool = { addresses: ['10.1.0.0/16'], namespaces: ['default'], realServerCIDRs: ['10.2.0.0/16'] };
const items = [
  objectOf('AddressPool', 'all', pool),
  ...Array.from({ length: 10_000 }, (_, index) => {
    const [name, host] = [`web-${index}`, `${Math.floor(index / 250)}.${(index % 250) + 1}`];
    return [
      objectOf('VirtualService', name, { addresses: [{ ip: `10.1.${host}` }], ports: [{ port: 80 }] }),
      objectOf('RealServer', name, { virtualServiceRef: { name }, addresses: [`10.2.${host}`] }),
    ];
  }).flat(),
];

it('reads 10,000 services from one List, far above the 4 MiB that earlier releases took', async () => {
  const input = stringify({ apiVersion: 'v1', items, kind: 'List' }, { indentSeq: false, lineWidth: 0 });
  assert.ok(input.length > 8 * 2 ** 20);
  const { code, stdout } = await runProduct(['validate', '-'], { input });
  assert.equal(code, 0, stdout);
  assert.match(stdout, /^20001 objects .*no errors/);
});
