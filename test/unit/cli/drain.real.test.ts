import assert from 'node:assert/strict';
import { it } from 'node:test';
import { directorType } from '#cluster';
import { onRealServer } from '../../apiserver/environment.ts';
import { runCommand } from './run-command.ts';

onRealServer('lvs-operator drain', (environment) => {
  it('says that the API server refuses a reason of two lines', async () => {
    await environment.connect().create(directorType, {
      apiVersion: 'networking.lvs-operator.io/v1alpha1',
      kind: 'Director',
      metadata: { name: 'edge-1' },
      spec: {},
    });
    const args = ['drain', 'director', 'edge-1', '--reason', 'new\ndisks'];
    const { code, stderr } = await runCommand([...args, '--kubeconfig', environment.kubeconfigFile]);
    assert.equal(code, 1);
    assert.match(stderr, /spec\.maintenance\.reason/);
  });
});
