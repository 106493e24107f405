import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parserOf } from '#cluster';

it('names the place of a mistake once', () => {
  const object = {
    apiVersion: 'networking.lvs-operator.io/v1alpha1',
    kind: 'VirtualService',
    metadata: { name: 'web', namespace: 'default' },
    spec: { ports: [] },
  };
  assert.throws(() => parserOf('VirtualService')(object), {
    message: 'spec.ports must have 1 to 1024 entries, not 0',
  });
});
