import assert from 'node:assert/strict';
import { it } from 'node:test';
import { groupResources } from '#manifests';
import { FolderTranslation } from '../../../../src/l7/switch/folder/translate-folder.ts';
import { toParsed } from '../../../support/parsed.ts';

const object = (kind: string, name: string, spec: object) =>
  toParsed({ apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, spec });
const gateway = object('Gateway', 'site', {
  listeners: [80, 81].map((port) => ({ name: `p${port}`, port, protocol: 'HTTP' })),
});
const route = (name: string, parent = {}) =>
  object('HTTPRoute', name, { parentRefs: [{ name: 'site', ...parent }], rules: [{}] });
const inputOf = (...routes: readonly ReturnType<typeof route>[]) => ({
  ...groupResources([gateway, ...routes].map((resource) => ({ resource }))),
  ownAddresses: [],
});

it('warns of a route while others have its clients at all its listeners', () => {
  const later = route('b');
  const translation = new FolderTranslation(inputOf(route('a'), later));
  assert.deepEqual(
    translation.shadowed.map(({ object: { name }, severity }) => [name, severity]),
    [['b', 'warning']],
  );
  assert.match(translation.shadowed[0].message, /HTTPRoute default\/a comes first/);
  assert.ok(
    translation.update({
      ...inputOf(route('a', { port: 80 }), later),
      allocations: translation.desired.allocations,
    }),
  );
  assert.deepEqual(translation.shadowed, []);
});
