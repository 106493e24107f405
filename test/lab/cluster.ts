/**
 * A cluster for a lab: an API server in the process of the test, and a way to it from a host. A lab host has a network of
 * its own, so its loopback address is answered by a relay of ours.
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectCluster, type ClusterConnection } from '#cluster';
import { systemTimers } from '#kube';
import { AllowList } from '../apiserver/rights.ts';
import { serviceAccountToken, type ServiceAccount } from '../apiserver/service-account.ts';
import { startApiServer, type ApiServer, type ApiServerOptions } from '../apiserver/start-api-server.ts';
import { controllerAccount, directorAccount, grantedRights, readAccess } from '../chart/deployment.ts';
import { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import type { LabHost } from './host.ts';
import { LabSockets } from './sockets.ts';

/** Where hosts find the API server, on their loopback address. */
export const labApiServerPort = 6443;

export class LabCluster {
  readonly server: ApiServer;
  readonly objects: ClusterObjects;
  /** File for programs on the host. */
  readonly kubeconfig: string;
  /** File for programs beside the API server, on no host of the lab. */
  readonly ownKubeconfig: string;
  #rights: AllowList | undefined;
  readonly #folder: string;
  readonly #hosts: readonly LabHost[];
  readonly #connection: ClusterConnection;
  /** By the namespace of the host. */
  readonly #relays = new Map<string, LabSockets>();

  private constructor(server: ApiServer, hosts: readonly LabHost[], token?: string) {
    this.server = server;
    this.#hosts = hosts;
    this.#folder = mkdtempSync(join(tmpdir(), 'cluster-'));
    this.kubeconfig = this.#write('config', server.kubeconfig(token), 'host');
    this.ownKubeconfig = this.#write('own', server.kubeconfig(token), 'beside');
    this.#connection = connectCluster({
      kubeconfig: { file: this.ownKubeconfig },
      userAgent: 'test',
      clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
      timers: systemTimers,
      random: () => 0,
    });
    this.objects = new ClusterObjects(this.#connection.client);
  }

  /** @param token by which programs and tests come in, where `options` knows tokens. */
  static async start(
    host: LabHost | readonly LabHost[],
    options: ApiServerOptions = {},
    token?: string,
  ): Promise<LabCluster> {
    const cluster = new LabCluster(await startApiServer(options), [host].flat(), token);
    await cluster.accept();
    return cluster;
  }

  /** With the namespaces of `deploy/`. Its ServiceAccounts may ask only for what it grants them. */
  static async startWithAccounts(
    host: LabHost | readonly LabHost[],
    options: ApiServerOptions,
  ): Promise<LabCluster> {
    const rights = new AllowList(grantedRights(readAccess()));
    const namespaces = [
      controllerAccount.namespace,
      directorAccount.namespace,
      ...(options.namespaces ?? []),
    ];
    const cluster = await LabCluster.start(host, { ...options, namespaces, authorize: rights.authorize });
    cluster.#rights = rights;
    return cluster;
  }

  get rights(): AllowList {
    if (this.#rights === undefined) throw new Error('this cluster was started without accounts');
    return this.#rights;
  }

  /** The objects of another namespace. */
  objectsIn(namespace: string): ClusterObjects {
    return new ClusterObjects(this.#connection.client, namespace);
  }

  /** A kubeconfig of a ServiceAccount, for a program beside the API server or on the host. */
  async kubeconfigOf(account: ServiceAccount, where: 'beside' | 'host'): Promise<string> {
    const token = await serviceAccountToken({ url: this.server.url }, account);
    return this.#write(`${account.name}-${token.slice(0, 8)}`, this.server.kubeconfig(token), where);
  }

  /** A file with a token of a ServiceAccount, as a kubelet projects it into pods. */
  async tokenFileOf(account: ServiceAccount & { readonly audience: string }): Promise<string> {
    const file = join(this.#folder, `${account.name}-token`);
    writeFileSync(file, await serviceAccountToken({ url: this.server.url }, account));
    return file;
  }

  #write(name: string, kubeconfig: string, where: 'beside' | 'host'): string {
    const file = join(this.#folder, name);
    const url = new URL(this.server.url);
    url.port = String(labApiServerPort);
    writeFileSync(file, where === 'host' ? kubeconfig.replace(this.server.url, url.origin) : kubeconfig);
    return file;
  }

  /** The hosts reach the API server. */
  async accept(): Promise<void> {
    for (const host of this.#hosts) await this.acceptFrom(host);
  }

  /** One more host reaches it, until `refuse`. */
  async acceptFrom(host: LabHost): Promise<void> {
    const { port: target } = new URL(this.server.url);
    const relay = this.#relays.get(host.namespace) ?? new LabSockets();
    this.#relays.set(host.namespace, relay);
    await relay.serve(host, 'TCP', labApiServerPort, {
      address: '127.0.0.1',
      onConnection: (socket) => {
        const upstream = net.connect(Number(target), '127.0.0.1');
        upstream.on('error', () => socket.destroy()).on('close', () => socket.destroy());
        socket.on('close', () => upstream.destroy());
        socket.pipe(upstream).pipe(socket);
      },
    });
  }

  /** One host or all are refused, and what was open is cut. */
  refuse(host?: LabHost): void {
    for (const namespace of host ? [host.namespace] : [...this.#relays.keys()]) {
      this.#relays.get(namespace)?.close();
      this.#relays.delete(namespace);
    }
  }

  async close(): Promise<void> {
    this.refuse();
    await this.#connection.close();
    await this.server.close();
  }
}
