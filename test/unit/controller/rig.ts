/** The endpoint half of the controller on an API server: stores that follow it, the reconciler, and a queue or none. */
import { after } from 'node:test';
import type { RealServerStatus } from '#api';
import {
  endpointSliceIndexes,
  endpointSliceType,
  livePodSelector,
  parseEndpointSlice,
  nodeType,
  parseNode,
  parserOf,
  parseServicePorts,
  podIndexes,
  podParser,
  podType,
  realServerSliceType,
  realServerType,
  serviceType,
  virtualServiceType,
  watchKind,
} from '#cluster';
import {
  realServerIndexes,
  realServerSliceIndexes,
  servicePortsIndexes,
  type EndpointStores,
} from '../../../src/controller/stores/indexes.ts';
import { GrantedServices } from '../../../src/controller/endpoints/granted-services.ts';
import { RealServerReconciler } from '../../../src/controller/real-server-reconciler.ts';
import type { ServerPolicy, Rejection } from '#plan';
import {
  KubeClient,
  StatusWriter,
  WorkQueue,
  type KubeObject,
  type KubeTransport,
  type ResourceType,
  type WorkResult,
} from '#kube';
import type { Environment } from '../../apiserver/environment.ts';
import { ask, crdBase } from '../../apiserver/client.ts';
import { RecordingLogger } from '../lib/kube/objects.ts';
import { ownTime, time } from '../lib/kube/own-time.ts';
import { realServerObject, virtualServiceObject } from '../../support/objects.ts';

const surroundings = { ...ownTime, random: () => 0 };

export interface RigOptions {
  readonly policy?: ServerPolicy;
  readonly rejectionsOf?: (key: string) => readonly Rejection[];
  /** Goes before every write, and may throw instead. */
  readonly beforeWrite?: (number: number) => void;
  /** Goes after every write that was done, and may throw instead of telling that. */
  readonly afterWrite?: (number: number) => void;
}

export interface Rig {
  readonly stores: EndpointStores;
  readonly reconciler: RealServerReconciler;
  readonly logger: RecordingLogger;
  /** Works on one key, and fails where it fails. */
  reconcile(key: string): Promise<WorkResult>;
  /** Follows the stores from now on, as the controller does. */
  start(): void;
  /** Work that failed in the queue. */
  readonly failures: readonly string[];
  /** Resolves when the queue has nothing to do that is due. */
  idle(): Promise<void>;
  stop(): Promise<void>;
}

const allowAll: ServerPolicy = { rejectionOf: () => undefined };

export async function openRig(
  environment: Environment,
  namespace: string,
  options: RigOptions = {},
): Promise<Rig> {
  const { policy = allowAll, rejectionsOf = () => [] } = options;
  const reader = environment.connect();
  const client = new KubeClient(countingTransport(environment.connect().transport, options));
  const logger = new RecordingLogger();
  const connection = { client: reader, ...surroundings };
  const kinds = {
    pods: watchKind({
      connection,
      type: podType,
      parse: podParser(),
      indexes: podIndexes,
      logger,
      namespace,
      ...livePodSelector,
    }),
    endpointSlices: watchKind({
      connection,
      type: endpointSliceType,
      parse: parseEndpointSlice,
      indexes: endpointSliceIndexes,
      logger,
      namespace,
    }),
    realServers: watchKind({
      connection,
      type: realServerType,
      parse: parserOf('RealServer'),
      indexes: realServerIndexes,
      logger,
      namespace,
    }),
    realServerSlices: watchKind({
      connection,
      type: realServerSliceType,
      parse: parserOf('RealServerSlice'),
      indexes: realServerSliceIndexes,
      logger,
      namespace,
    }),
    nodes: watchKind({ connection, type: nodeType, parse: parseNode, logger }),
    servicePorts: watchKind({
      connection,
      type: serviceType,
      parse: parseServicePorts,
      indexes: servicePortsIndexes,
      logger,
      namespace,
    }),
    virtualServices: watchKind({
      connection,
      type: virtualServiceType,
      parse: parserOf('VirtualService'),
      logger,
      namespace,
    }),
  };
  const stores: EndpointStores = {
    pods: kinds.pods.store,
    endpointSlices: kinds.endpointSlices.store,
    realServers: kinds.realServers.store,
    realServerSlices: kinds.realServerSlices.store,
    virtualServices: kinds.virtualServices.store,
    nodes: kinds.nodes.store,
    servicePorts: kinds.servicePorts.store,
  };
  const all = Object.values(kinds);
  for (const kind of all) kind.start();
  await time.during(Promise.all(Object.values(stores).map((store) => store.whenSynced())));

  const relist = async (): Promise<void> => {
    await Promise.all(
      [kinds.pods, kinds.endpointSlices].map(async (kind) => {
        await kind.stop();
        const listed = new Promise<void>((resolve) => {
          const end = kind.store.subscribe((change) => {
            if (change.kind !== 'listed') return;
            end();
            resolve();
          });
        });
        kind.start();
        await listed;
      }),
    );
  };
  const reconciler = new RealServerReconciler({
    grants: new GrantedServices(),
    stores,
    client,
    statusWriter: new StatusWriter({ client, fieldManager: 'lvs-controller', ...surroundings }),
    fieldManager: 'lvs-controller',
    ...ownTime,
    logger,
    policy: () => policy,
    rejectionsOf,
    relist,
  });
  const failures: string[] = [];
  const queue = new WorkQueue({
    work: (key, signal) => reconciler.reconcile(key, signal),
    ...surroundings,
    onFailure: (key, error) => failures.push(`${key}: ${String(error)}`),
  });
  const life = new AbortController();
  let endFollowing = (): void => {};
  const end = async (): Promise<void> => {
    endFollowing();
    life.abort();
    await queue.stop();
    await Promise.all(all.map((kind) => kind.stop()));
  };
  const stop = (): Promise<void> => time.during(end());
  after(stop);
  return {
    stores,
    reconciler,
    logger,
    failures,
    reconcile: (key) => time.during(reconciler.reconcile(key, life.signal)),
    start: () => {
      reconciler.begin(life.signal);
      endFollowing = reconciler.follow((key) => queue.add(key));
      queue.start();
    },
    idle: () => time.until('the queue is empty', () => queue.running + queue.size === 0),
    stop,
  };
}

/** Passes on what is asked, and tells of every write. */
function countingTransport(
  transport: KubeTransport,
  { beforeWrite = () => {}, afterWrite = () => {} }: RigOptions,
): KubeTransport {
  let writes = 0;
  return {
    request: async (request) => {
      if (request.method === 'GET') return transport.request(request);
      const number = ++writes;
      beforeWrite(number);
      const answer = await transport.request(request);
      afterWrite(number);
      return answer;
    },
    stream: (request) => transport.stream(request),
    close: () => transport.close(),
  };
}

/** A namespace and what a person, kubelet and kube-controller-manager would do in it. */
export class Shop {
  readonly namespace: string;
  readonly #environment: Environment;
  readonly #client: KubeClient;

  constructor(environment: Environment, namespace: string) {
    this.#environment = environment;
    this.namespace = namespace;
    this.#client = environment.connect();
  }

  async virtualService(spec: object = {}, name = 'web'): Promise<void> {
    const whole = { addresses: [{ ip: '192.0.2.10' }], ...spec };
    await this.#apply(virtualServiceType, virtualServiceObject(name, whole, { namespace: this.namespace }));
  }

  async realServer(spec: object, name = 'pods'): Promise<void> {
    const whole = { virtualServiceRef: { name: 'web' }, ...spec };
    await this.#apply(realServerType, realServerObject(name, whole, { namespace: this.namespace }));
  }

  async pod(
    name: string,
    ip: string,
    options: { isReady?: boolean; finalizers?: string[] } = {},
  ): Promise<string> {
    const { isReady = true, finalizers = [] } = options;
    const made = await this.#client.create(podType, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: this.namespace, labels: { app: 'web' }, finalizers },
      spec: { nodeName: 'node-1', containers: [{ name: 'web', image: 'web' }] },
    });
    await this.podStatus(name, ip, isReady);
    return made.metadata.uid ?? '';
  }

  async podStatus(name: string, ip: string, isReady: boolean): Promise<void> {
    await this.#ask('PATCH', `/api/v1/namespaces/${this.namespace}/pods/${name}/status`, {
      status: {
        phase: 'Running',
        podIP: ip,
        podIPs: [{ ip }],
        conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
      },
    });
  }

  /** Marks it as ending; a finalizer of the pod keeps it there. */
  async endPod(name: string): Promise<void> {
    await this.#ask('DELETE', `/api/v1/namespaces/${this.namespace}/pods/${name}`);
  }

  /** Takes it away at once. */
  async removePod(name: string): Promise<void> {
    const path = `/api/v1/namespaces/${this.namespace}/pods/${name}`;
    await this.#ask('PATCH', path, { metadata: { finalizers: null } });
    await this.#ask('DELETE', path, { gracePeriodSeconds: 0 });
  }

  async endpointSlice(name: string, endpoints: readonly object[]): Promise<void> {
    await this.#apply(endpointSliceType, {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name, namespace: this.namespace, labels: { 'kubernetes.io/service-name': 'web' } },
      addressType: 'IPv4',
      ports: [{ name: '', port: 8080, protocol: 'TCP' }],
      endpoints,
    });
  }

  async delete(kind: 'realservers' | 'realserverslices' | 'virtualservices', name: string): Promise<void> {
    await this.#ask('DELETE', `${crdBase}/namespaces/${this.namespace}/${kind}/${name}`);
  }

  async patchSlice(name: string, patch: object): Promise<void> {
    await this.#ask('PATCH', `${crdBase}/namespaces/${this.namespace}/realserverslices/${name}`, patch);
  }

  async slices(): Promise<readonly StoredSlice[]> {
    const { body } = await ask(
      this.#environment,
      'GET',
      `${crdBase}/namespaces/${this.namespace}/realserverslices`,
    );
    return body.items as unknown as readonly StoredSlice[];
  }

  /** `10.0.0.1 Serving`, sorted, of all slices. */
  async endpoints(): Promise<readonly string[]> {
    const slices = await this.slices();
    return slices
      .flatMap(({ spec }) => spec.endpoints.map(({ address, phase }) => `${address} ${phase}`))
      .toSorted();
  }

  /** `Ready=True Serving` by type. */
  async conditions(name = 'pods'): Promise<Readonly<Record<string, string>>> {
    const { status } = await this.status(name);
    return Object.fromEntries(
      (status?.conditions ?? []).map(({ type, status: holds, reason }) => [type, `${holds} ${reason}`]),
    );
  }

  async status(name = 'pods'): Promise<{ readonly status?: RealServerStatus }> {
    const path = `${crdBase}/namespaces/${this.namespace}/realservers/${name}`;
    return (await ask(this.#environment, 'GET', path)).body as { readonly status?: RealServerStatus };
  }

  async #apply(type: ResourceType, object: KubeObject): Promise<void> {
    await this.#client.apply(type, object, { fieldManager: 'suite' });
  }

  async #ask(method: string, path: string, body?: object): Promise<void> {
    const { status, body: answer } = await ask(
      this.#environment,
      method,
      path,
      body,
      method === 'PATCH' ? 'merge' : 'plain',
    );
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${answer.message}`);
  }
}

export interface StoredSlice {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly resourceVersion: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly ownerReferences?: readonly object[];
  };
  readonly spec: {
    readonly virtualServiceName: string;
    readonly realServerName: string;
    readonly ports: readonly object[];
    readonly endpoints: readonly {
      readonly address: string;
      readonly phase: string;
      readonly deadline?: string;
      readonly podUID?: string;
      readonly nodeName?: string;
    }[];
  };
}
