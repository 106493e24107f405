/** Boots the cluster of README.md. */
import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { version } from '../../src/cli/version.ts';
import { buildProduct } from '../../tools/build.ts';
import { gatewayDefinitions } from '../apiserver/gateway-definitions.ts';
import { monitoringDefinitions } from '../chart/monitoring-definitions.ts';
import { productFile } from '../lab/director-process.ts';
import { ensureHostPackages } from '../lab/host-packages.ts';
import { findImageProgram, provideImagePrograms } from '../lab/image-programs.ts';
import { provideLabRoot } from '../lab/root.ts';
import { provideClientPrograms } from '../real-cluster/boot.ts';
import type { Cluster } from '../real-cluster/cluster.ts';
import { layOutNetwork, startControlPlane } from '../real-cluster/control-plane.ts';
import { nodeAddress } from '../real-cluster/topology.ts';
import { buildRelease, previousRelease, previousVersion } from '../upgrade/releases.ts';

const beside = (file: string): string => path.join(import.meta.dirname, file);

/** The CRD of another project, which accepts any content. */
export function foreignDefinition(kind: string, group: string, name = 'v1'): object {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name, served: true, storage: true, schema }],
    },
  };
}

export const asList = (...items: readonly object[]): string =>
  JSON.stringify({ apiVersion: 'v1', kind: 'List', items });

/** @returns the way to end it, once its sandbox is open */
export async function openCluster({ folder, sandbox }: Cluster): Promise<() => Promise<void>> {
  ensureHostPackages(console.log, { iproute2: 'the network', openssl: 'certificates', curl: 'the client' });
  await buildProduct();
  await provideLabRoot();
  await provideImagePrograms(console.log);
  rmSync(folder, { recursive: true, force: true });
  for (const name of ['bin', 'home', 'logs']) mkdirSync(path.join(folder, name), { recursive: true });
  provideClientPrograms(path.join(folder, 'bin'));
  return sandbox.open();
}

export async function startCluster(cluster: Cluster): Promise<void> {
  const { sandbox, pki } = cluster;
  await Promise.all([pki.create(), layOutNetwork(sandbox)]);
  await sandbox.run(['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/ip_forward']);
  await sandbox.run(['mount', '--bind', path.dirname(findImageProgram('haproxy')), '/usr/local/sbin']);
  await startControlPlane(sandbox, pki);
  const programs = {
    [version]: productFile,
    [previousVersion]: buildRelease(previousRelease).program,
    web: beside('web.ts'),
    nginx: beside('web.ts'),
  };
  const env = [
    `LVS_PROGRAMS=${JSON.stringify(programs)}`,
    'TMPDIR=/run',
    'NODE_COMPILE_CACHE=/run/compile-cache',
  ];
  const node = ['env', `--chdir=${process.cwd()}`, ...env, process.execPath];
  await sandbox.start('node1', [...node, beside('lab-node.ts'), '1', pki.folder]);
  await sandbox.start('node2', [...node, beside('kubelet.ts'), '2', pki.folder]);
  await cluster.apply(
    asList(
      ...gatewayDefinitions(),
      ...monitoringDefinitions,
      // kubectl prefers the group that comes first in the alphabet.
      ...['VirtualService', 'Gateway', 'BGPPeer', 'AddressPool'].map((kind) =>
        foreignDefinition(kind, 'another.example.org'),
      ),
    ),
  );
  await cluster.waitForDefinitions();
  // A node without the VIP would redirect the client for five minutes.
  await cluster.run(`echo 0 | tee /proc/sys/net/ipv4/conf/*/accept_redirects
    ip route add 203.0.113.0/24 via ${nodeAddress(1)}
    kubectl create namespace elsewhere
    kubectl config set-context --current --namespace=elsewhere`);
  for (const { name } of cluster.nodes) await cluster.wait(`--for=create node/${name}`);
}
