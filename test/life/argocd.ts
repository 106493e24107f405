/** Argo CD's application controller and repository server. */
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import type { Cluster } from '../real-cluster/cluster.ts';
import { systemPath } from '../real-cluster/sandbox.ts';
import { untilPasses } from '../real-cluster/until.ts';
import { asList, foreignDefinition } from './boot.ts';

const metadataOf = (name: string) => ({
  name,
  namespace: 'argocd',
  labels: { 'app.kubernetes.io/part-of': 'argocd' },
});

export async function startArgoCd(cluster: Cluster): Promise<void> {
  const { sandbox, folder } = cluster;
  await cluster.apply(
    asList(
      // The package has no CRDs.
      ...['Application', 'AppProject', 'ApplicationSet'].map((kind) =>
        foreignDefinition(kind, 'argoproj.io', 'v1alpha1'),
      ),
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'argocd' } },
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: metadataOf('argocd-cm') },
      {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: metadataOf('argocd-secret'),
        stringData: { 'server.secretkey': 'test' },
      },
    ),
  );
  await cluster.waitForDefinitions();
  const spec = {
    sourceRepos: ['*'],
    destinations: [{ server: '*', namespace: '*' }],
    clusterResourceWhitelist: [{ group: '*', kind: '*' }],
  };
  await cluster.apply(
    asList({ apiVersion: 'argoproj.io/v1alpha1', kind: 'AppProject', metadata: metadataOf('default'), spec }),
  );
  await cluster.run(`mkdir /run/argocd; cp "$KUBECONFIG" /run/argocd.conf
    kubectl --kubeconfig=/run/argocd.conf config set-context --current --namespace=argocd`);
  const start = (name: string, ...flags: readonly string[]) =>
    sandbox.start(name, [
      'env',
      `PATH=${folder}/bin:${systemPath}`,
      'HOME=/run',
      'TMPDIR=/run',
      'KUBECONFIG=/run/argocd.conf',
      `ARGOCD_BINARY_NAME=argocd-${name}`,
      'ARGOCD_GPG_ENABLED=false',
      'ARGOCD_FAKE_IN_CLUSTER=true',
      'ARGOCD_PLUGINSOCKFILEPATH=/run/argocd',
      'ARGOCD_ASK_PASS_SOCK=/run/ask-pass.sock',
      findKubernetesProgram('argocd'),
      '--redis=127.0.0.1:6379',
      ...flags,
    ]);
  await sandbox.start('redis', [findKubernetesProgram('redis-server'), '--dir', '/run']);
  await start('repo-server');
  await untilPasses('the repository server runs', () =>
    sandbox.run(['curl', '--fail', '127.0.0.1:8084/healthz']),
  );
  await start(
    'application-controller',
    '--repo-server=127.0.0.1:8081',
    '--commit-server=127.0.0.1:8086',
    '--persist-resource-health',
  );
}
