/** A real API server with our CRDs and one pool, and the controller beside it, both on this machine. */
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { apiVersion } from '#api';
import { kubeconfigCredentials } from '#kube';
import { ask, crdBase, openConnection, type Reply } from '../../test/apiserver/client.ts';
import { borrowRealServer, type BorrowedServer } from '../../test/apiserver/real-servers.ts';
import { readDefinitions } from '../../test/apiserver/resource-type.ts';
import { serviceAccountToken } from '../../test/apiserver/service-account.ts';
import { applyAll, controllerAccount, readDeployment } from '../../test/chart/deployment.ts';
import { ProductProcess } from '../product-process.ts';
import { serviceOf, storedEndpointSlice, type Stored, type Workload } from './workload.ts';

/** What a pod knows of its API server. */
export interface PodAccess {
  readonly port: string;
  readonly token: string;
  readonly ca: string;
}

type Connection = Awaited<ReturnType<typeof openConnection>>;

export const patiently = { timeoutMs: 600_000, intervalMs: 1000 };

export class RealCluster {
  readonly administrator: PodAccess;
  readonly #borrowed: BorrowedServer;
  readonly #connection: Connection;

  private constructor(borrowed: BorrowedServer, connection: Connection, administrator: PodAccess) {
    this.#borrowed = borrowed;
    this.#connection = connection;
    this.administrator = administrator;
  }

  static async start(): Promise<RealCluster> {
    const borrowed = await borrowRealServer(readDefinitions(), false);
    const credentials = kubeconfigCredentials({ file: borrowed.server.kubeconfigFile });
    const { server, tls, headers } = await credentials.read(false);
    const token = headers['authorization']?.replace('Bearer ', '') ?? '';
    const access = { port: new URL(server).port, token, ca: String(tls.ca) };
    const cluster = new RealCluster(borrowed, await openConnection(credentials), access);
    await applyAll(
      cluster.#connection,
      readDeployment((file) => /^(?:namespaces|.*-rbac)\.yaml$/.test(file)),
    );
    await cluster.ask('POST', `${crdBase}/addresspools`, {
      apiVersion,
      kind: 'AddressPool',
      metadata: { name: 'bench' },
      spec: { addresses: ['198.18.0.0-198.18.127.255'], namespaces: ['*'], default: true },
    });
    return cluster;
  }

  /** @throws Error if the API server refuses */
  async ask(method: string, path: string, body?: unknown): Promise<Reply['body']> {
    const reply = await ask(this.#connection, method, path, body);
    if (reply.status >= 300) throw new Error(`${method} ${path}: ${reply.body.message}`);
    return reply.body;
  }

  /** Writes straight into etcd: 100,000 requests would measure the API server. */
  async put(objects: readonly Stored[]): Promise<void> {
    for (let at = 0; at < objects.length; at += 128)
      await this.#borrowed.server.putKeys(objects.slice(at, at + 128));
  }

  /** Creates a Service as a user does. Its EndpointSlice follows, as from kube-controller-manager. */
  async createService(workload: Workload): Promise<void> {
    await this.ask('POST', `/api/v1/namespaces/${workload.namespace}/services`, serviceOf(workload));
    await this.put([storedEndpointSlice(workload)]);
  }

  /** With the rights of the chart. It finds the API server as in a pod, because a kubeconfig loads a large library. */
  async startController(product: string): Promise<ProductProcess> {
    const { port, ca } = this.administrator;
    const token = await serviceAccountToken(this.#connection, controllerAccount);
    const script =
      'mount -t tmpfs run /run && mkdir -p $0 && echo "$TOKEN" >$0/token && echo "$CA" >$0/ca.crt && exec "$@"';
    const account = '/run/secrets/kubernetes.io/serviceaccount';
    const pod = ['unshare', '--map-root-user', '--mount', 'sh', '-c', script, account];
    const controller = [process.execPath, product, 'controller', '--director-namespace=', '--listen=off'];
    // It has the priority of the API server. Without root, nice only warns.
    const argv = ['--adjustment=-10', ...pod, 'setpriv', '--pdeathsig', 'TERM', ...controller];
    const env = {
      ...process.env,
      NODE_OPTIONS: process.env['LVS_CONTROLLER_NODE_OPTIONS'],
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: port,
      TOKEN: token,
      CA: ca,
    };
    return ProductProcess.watch(spawn('nice', argv, { stdio: ['ignore', 'pipe', 'pipe'], env }));
  }

  /** What the controller has written so far, such as `virtualservices/status`. The Lease and events do not count. */
  writes(): readonly string[] {
    return this.#borrowed.server.auditedRequests().flatMap(({ rights: [right = ''] }) => {
      const [, resource] = /^(?:create|update|patch|delete) (.*)/.exec(right) ?? [];
      return resource === undefined || /leases|events/.test(resource) ? [] : [resource.replace(/\..*/, '')];
    });
  }

  /** Resolves when the controller has written nothing for two seconds. */
  async untilQuiet(): Promise<void> {
    for (let before = -1, now = this.writes().length; now !== before; now = this.writes().length) {
      before = now;
      await sleep(2000);
    }
  }

  async close(): Promise<void> {
    await this.#connection.dispatcher.destroy();
    await this.#borrowed.giveBack();
  }
}

/** `realservers 1.00, realservers/status 1.25` */
export function describeWrites(writes: readonly string[], services: number): string {
  return [...Map.groupBy(writes, (resource) => resource)]
    .map(([resource, { length }]) => `${resource} ${(length / services).toFixed(2)}`)
    .join(', ');
}
