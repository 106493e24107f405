/**
 * `node keeper.ts FOLDER up|bare`: the background process of `npm run cluster`. It keeps a cluster until SIGTERM.
 * It also forwards a port on the host's loopback to the API server, so that the kubeconfig works on the host.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import path from 'node:path';
import { pipeline } from 'node:stream';
import { bootCluster } from './boot.ts';
import { Cluster } from './cluster.ts';
import { controlPlaneAddress } from './topology.ts';

export type KeeperMessage =
  { readonly progress: string } | { readonly failure: string } | { readonly isReady: true };

const cluster = new Cluster(process.argv[2] ?? '');
const tell = (message: KeeperMessage): void => void process.send?.(message);

function forward(socket: Socket): void {
  const netcat = ['chroot', '/run/root', 'busybox', 'nc', controlPlaneAddress, '6443'];
  const [command = '', ...args] = cluster.sandbox.enter(netcat);
  const { stdin, stdout } = spawn(command, args, { stdio: ['pipe', 'pipe', 'ignore'] });
  pipeline(socket, stdin, () => {});
  pipeline(stdout, socket, () => {});
}

// A boot that the user interrupts does not go on in the background.
const abandon = (): never => process.exit(1);
process.once('disconnect', abandon);
try {
  await bootCluster(cluster, (progress) => tell({ progress }), process.argv[3] === 'bare');
  const server = createServer(forward).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const kubeconfig = cluster.pki.formatKubeconfig(
    'admin',
    `127.0.0.1:${(server.address() as AddressInfo).port}`,
  );
  writeFileSync(path.join(cluster.folder, 'kubeconfig'), kubeconfig, { mode: 0o600 });
  writeFileSync(path.join(cluster.folder, 'keeper'), `${process.pid}`);
  process.off('disconnect', abandon);
  tell({ isReady: true });
} catch (error) {
  tell({ failure: error instanceof Error ? error.message : String(error) });
}
