import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { before, it } from 'node:test';
import { promisify } from 'node:util';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { onRealServer } from '../apiserver/environment.ts';
import { isKubeError, type ResourceType } from '#kube';
import { readManifests } from './deployment.ts';
import { chart, render } from './render.ts';

const definitionType: ResourceType = {
  group: 'apiextensions.k8s.io',
  version: 'v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
  isNamespaced: false,
};

/** Helm refuses to install over what another release owns. */
onRealServer('definitions that a release in another namespace has left', (environment) => {
  const rendered = async (namespace: string): Promise<number> => {
    const args = ['template', 'lvs', chart, '--namespace', namespace, '--dry-run=server'];
    const { stdout } = await promisify(execFile)(
      findKubernetesProgram('helm'),
      [...args, '--kubeconfig', environment.kubeconfigFile],
      { maxBuffer: 64 * 1024 * 1024, timeout: 300_000 },
    );
    return readManifests(stdout).filter(({ kind }) => kind === definitionType.kind).length;
  };

  before(async () => {
    const client = environment.connect();
    for (const object of render().filter(({ kind }) => kind === definitionType.kind)) {
      const annotations = {
        'meta.helm.sh/release-name': 'lvs',
        'meta.helm.sh/release-namespace': 'first-try',
      };
      const labels = { 'app.kubernetes.io/managed-by': 'Helm' };
      const { name } = object.metadata;
      await client
        .create(definitionType, { ...object, metadata: { ...object.metadata, annotations, labels } })
        .catch(async (error: unknown) => {
          if (!isKubeError(error, 'LVS_KUBE_CONFLICT')) throw error;
          await client.mergePatch(definitionType, { name }, { metadata: { annotations, labels } });
        });
    }
  });

  it('are used as they are', async () => {
    assert.equal(await rendered('lvs-system'), 0);
  });

  it('belong to the release that made them', async () => {
    assert.notEqual(await rendered('first-try'), 0);
  });
});
