/** The way of a user with Docker and a private registry. */
import assert from 'node:assert/strict';
import path from 'node:path';
import { apiVersion } from '#api';
import { version } from '../../src/cli/version.ts';
import { buildDockerfile } from './buildah.ts';
import { readCommands } from './manual.ts';
import { useCluster } from './scenario.ts';
import { queryProtectedPrometheus } from './scenarios/protected-prometheus.ts';
import { serveQuickStart } from './scenarios/quick-start.ts';
import { imageRepository, pullAccount } from './topology.ts';

const scenario = useCluster();

scenario(
  'the quick start works with the image of the Dockerfile, from a private registry',
  async (cluster) => {
    const archive = path.join(cluster.folder, 'dockerfile.oci.tar');
    await buildDockerfile('linux/amd64', archive);
    await cluster.images.pushArchive(archive, `private/lvs-operator:${version}`);
    await assert.rejects(
      cluster.run(`curl --fail http://${imageRepository}/v2/private/lvs-operator/manifests/${version}`),
      /401/,
    );
    const words = { ...pullAccount, SERVER: imageRepository };
    for (const command of readCommands('docs/guides/install.md', 'docker-registry', words))
      await cluster.run(command);
    const flags = [
      "--set 'imagePullSecrets={lvs-pull}' --set commonLabels.team=net",
      `--set-json 'director.extraEnv=[{"name": "TZ", "value": "UTC"}]'`,
    ];
    await serveQuickStart(cluster, flags.join(' '), `${imageRepository}/private`);
  },
);

scenario('its pool serves a second namespace, and the admission policies hold', async (cluster) => {
  const metadata = { namespace: 'kube-public', name: 'second' };
  await cluster.apply(
    JSON.stringify({ apiVersion, kind: 'VirtualService', metadata, spec: { ports: [{ port: 80 }] } }),
  );
  await cluster.wait("-n kube-public lvsvs/second '--for=jsonpath={.status.addresses[0].ip}=192.0.2.71'");
  await assert.rejects(
    cluster.run('kubectl delete lvsrss --all --dry-run=server'),
    /ValidatingAdmissionPolicy/,
  );
});

scenario('the controller queries a protected Prometheus, and reveals no password', queryProtectedPrometheus);

scenario('the hooks of an uninstall can pull the image too', async (cluster) => {
  await cluster.run('helm uninstall lvs-operator --namespace lvs-system');
  assert.doesNotMatch(await cluster.nodes[0].run('ipvsadm -Ln'), /192\.0\.2\.70/);
});
