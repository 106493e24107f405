import assert from 'node:assert/strict';
import { it } from 'node:test';
import { isDeletedByArgo } from '../../../../src/controller/directors/argo-deletion.ts';
import type { KubeClient } from '#kube';

const [hook, resources] = [
  'pre-delete-finalizer.argocd.argoproj.io',
  'resources-finalizer.argocd.argoproj.io',
];
const deleted = (...finalizers: readonly string[]) => ({
  deletionTimestamp: '2026-01-01T00:00:00Z',
  finalizers,
});
const byLabel = { labels: { 'app.kubernetes.io/instance': 'lvs' } };
const trackedBy = (owner: string) => ({
  ...byLabel,
  annotations: { 'argocd.argoproj.io/tracking-id': `${owner}:apps/DaemonSet:a/b` },
});

for (const [name, application, daemonSet, expected] of [
  ['a cascading deletion', deleted(hook, resources), trackedBy('lvs'), true],
  ['one in the background', deleted(`${resources}/background`), trackedBy('lvs'), true],
  ['one with tracking by label', deleted(resources), byLabel, true],
  ["one outside Argo CD's namespace", deleted(resources), trackedBy('team_lvs'), true],
  ['the deletion of only the Application', deleted(hook), trackedBy('lvs'), false],
  ['an Application that stays', { finalizers: [resources] }, trackedBy('lvs'), false],
  ['the deletion of a former owner', deleted(resources), trackedBy('renamed'), false],
  ['the deletion of a namesake', deleted(resources), trackedBy('other_lvs'), false],
] as const)
  it(`${name} ${expected ? 'withdraws' : 'keeps'} the directors`, async () => {
    const listPage: KubeClient['listPage'] = (_type, { namespace = 'team', fieldSelector }) => {
      const items =
        namespace === 'team' && fieldSelector === 'metadata.name=lvs' ? [{ metadata: application }] : [];
      return Promise.resolve({ items, resourceVersion: '1', continueToken: undefined });
    };
    assert.equal(await isDeletedByArgo({ listPage }, { metadata: { name: 'b', ...daemonSet } }), expected);
  });
