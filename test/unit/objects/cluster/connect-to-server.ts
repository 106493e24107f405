/** A connection to the API server of a test, by a kubeconfig as people have it, and objects put there directly. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connectCluster, type ClusterConnection } from '#cluster';
import { kubeconfigCredentials } from '#kube';
import type { ApiServer } from '../../../apiserver/start-api-server.ts';
import { ownTime } from '../../lib/kube/own-time.ts';

export const surroundings = { ...ownTime, random: () => 0 };

export interface TestConnection {
  readonly connection: ClusterConnection;
  /** The kubeconfig file. */
  readonly file: string;
  readonly close: () => Promise<void>;
}

export async function connectToServer(server: ApiServer, token?: string): Promise<TestConnection> {
  const folder = await mkdtemp(path.join(tmpdir(), 'lvs-cluster-'));
  const file = path.join(folder, 'config');
  await writeFile(file, server.kubeconfig(token));
  // Loads what reads kubeconfigs: our own time does not see modules that are being loaded, and would go on.
  await kubeconfigCredentials({ file }).read(false);
  const connection = connectCluster({ kubeconfig: { file }, userAgent: 'suite', ...surroundings });
  return {
    connection,
    file,
    close: async () => {
      await connection.close();
      await rm(folder, { recursive: true });
    },
  };
}
