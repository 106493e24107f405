/** `npm run check` compiles this file too, and fails if an expected error is missing. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { asModel, fieldsOf, listOf } from '../../../../src/objects/cluster/read-fields.ts';
import type { V1Pod, V1Service } from '#kube';

const metadata = { name: 'web' };

it('a misspelt field, which would silently read as missing, does not compile', () => {
  const pod = asModel<V1Pod>({ metadata, status: { podIPs: [{ ip: '10.0.0.1' }] } });
  const service = asModel<V1Service>({ metadata, spec: { externalIPs: [] } });
  const [address] = listOf(fieldsOf(pod.status).podIPs).map(fieldsOf);
  assert.equal(address?.ip, '10.0.0.1');
  const misspelt = [
    // @ts-expect-error -- at the top
    pod.state,
    // @ts-expect-error -- in the metadata
    pod.metadata.deletionTime,
    // @ts-expect-error -- in an item of a list
    address.IP,
    // @ts-expect-error -- in brackets
    fieldsOf(service.spec)['externalIps'],
    // @ts-expect-error -- a field of another kind
    fieldsOf(service.spec).nodeName,
  ];
  assert.deepEqual(new Set(misspelt), new Set([undefined]));
});

it('a value that contradicts the model reads as empty', () => {
  const { spec, status } = asModel<V1Pod>({ metadata, spec: null, status: { podIPs: 'none' } });
  assert.deepEqual(fieldsOf(spec), {});
  assert.deepEqual(listOf(fieldsOf(status).podIPs), []);
});
