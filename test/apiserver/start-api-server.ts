import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { ApiError, forbidden } from './api-error.ts';
import { builtInTypes } from './built-in-types.ts';
import { Collector } from './collector.ts';
import { Faults, type FaultAction, type Verb } from './faults.ts';
import { kubeconfigOf } from './kubeconfig.ts';
import { listPage } from './lists.ts';
import type { KubeObject, Mapping } from './objects.ts';
import { podMetricsType, type PodMetrics } from './pod-metrics.ts';
import { Resources, keyOf, view, type Target } from './resources.ts';
import {
  deleteOptions,
  patchTypeOf,
  readBody,
  readObject,
  resourceRequest,
  writeOptions,
  type ResourceRequest,
} from './request.ts';
import {
  apiVersionOf,
  customResourceType,
  readDefinitions,
  storageOf,
  type ResourceType,
} from './resource-type.ts';
import {
  administrator,
  answerReview,
  authenticate,
  reviewOf,
  type Attributes,
  type User,
} from './reviews.ts';
import { formatRight } from './rights.ts';
import { send, type Answer } from './send-answer.ts';
import { ServiceAccountTokens } from './service-account-tokens.ts';
import { Store } from './store.ts';
import { Watch } from './watches.ts';

export interface ApiServerOptions {
  /** CustomResourceDefinitions; default: those of `crds/`. */
  readonly definitions?: readonly unknown[];
  /** Beside default, kube-system, kube-public and kube-node-lease. */
  readonly namespaces?: readonly string[];
  /** How many changes a watch can go back. Default 10,000. */
  readonly watchWindow?: number;
  /** Default a minute, as in Kubernetes. */
  readonly bookmarkMs?: number;
  /** Who has which bearer token. The map may change while the server runs; without it, everybody is administrator. */
  readonly tokens?: ReadonlyMap<string, User>;
  /** Default: everything is allowed. */
  readonly authorize?: (attributes: Attributes) => boolean;
  /** Without it, plain HTTP. */
  readonly tls?: Certificate;
  /** Deletes dependents and ends namespaces, as kube-controller-manager does. Default true. */
  readonly collectsGarbage?: boolean;
  /** Milliseconds since 1970 for timestamps. */
  readonly now?: () => number;
  /** Undefined: a cluster without metrics-server, where the API is not even registered. */
  readonly podMetrics?: PodMetrics;
}

export interface Certificate {
  /** PEM */
  readonly key: string;
  readonly cert: string;
}

/** One request as it was answered. */
export interface RequestRecord {
  readonly verb: Verb;
  readonly method: string;
  readonly path: string;
  readonly group: string;
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly user: string;
  readonly userAgent: string;
  /** 0 where the connection was closed without an answer. */
  readonly status: number;
  readonly bytesIn: number;
}

export interface ApiServer {
  readonly url: string;
  readonly faults: Faults;
  readonly store: Store;
  /** What was asked, oldest first; emptied by whoever wants to count anew. */
  readonly requests: RequestRecord[];
  /** A kubeconfig for this server, as JSON, which is YAML. */
  kubeconfig(token?: string): string;
  /** From the next connection on. */
  setCertificate(certificate: Certificate): void;
  close(): Promise<void>;
}

/** An API server on a free port of the loopback address, with its objects in memory. */
export async function startApiServer(options: ApiServerOptions = {}): Promise<ApiServer> {
  const core = new ApiServerCore(options);
  const listener = (request: IncomingMessage, response: ServerResponse): void => {
    void core.serve(request, response);
  };
  let certificate = options.tls;
  const tlsServer = options.tls === undefined ? undefined : createTlsServer(options.tls, listener);
  const server = tlsServer ?? createServer(listener);
  // A client that was busy for some seconds finds its connection open, as on a real one.
  server.keepAliveTimeout = 0;
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the server has no port');
  const url = `${tlsServer === undefined ? 'http' : 'https'}://127.0.0.1:${address.port}`;
  return {
    url,
    faults: core.faults,
    store: core.store,
    requests: core.requests,
    kubeconfig: (token) => kubeconfigOf(url, token, certificate?.cert),
    setCertificate: (next) => {
      certificate = next;
      tlsServer?.setSecureContext(next);
    },
    close: async () => {
      core.close();
      const closed = new Promise((resolve) => {
        server.close(resolve);
      });
      server.closeAllConnections();
      await closed;
    },
  };
}

const bootNamespaces = ['default', 'kube-node-lease', 'kube-public', 'kube-system'];

class ApiServerCore {
  readonly store: Store;
  readonly requests: RequestRecord[] = [];
  readonly faults: Faults;
  readonly #options: ApiServerOptions;
  readonly #resources: Resources;
  readonly #tokens: ServiceAccountTokens;
  readonly #collector: Collector | undefined;
  readonly #watches = new Set<Watch>();
  readonly #now: () => number;

  constructor(options: ApiServerOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    this.store = new Store(options.watchWindow ?? 10_000);
    this.faults = new Faults(this.#watches);
    const custom = (options.definitions ?? readDefinitions()).map(customResourceType);
    const metrics = options.podMetrics === undefined ? [] : [podMetricsType];
    this.#resources = new Resources(this.store, [...builtInTypes, ...metrics, ...custom], this.#now);
    this.#tokens = new ServiceAccountTokens(this.#resources);
    const namespaces = this.#resources.types.find(({ plural }) => plural === 'namespaces');
    for (const name of [...bootNamespaces, ...(options.namespaces ?? [])]) {
      if (namespaces === undefined) continue;
      this.#resources.create(namespaces, '', { metadata: { name } }, ownWrite);
    }
    this.#collector = options.collectsGarbage === false ? undefined : new Collector(this.#resources);
  }

  close(): void {
    this.#collector?.close();
    for (const watch of this.#watches) watch.end();
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = 'GET' } = request;
    const url = new URL(request.url ?? '/', 'http://server');
    const asked = resourceRequest(method, url, this.#resources.types);
    const facts = {
      verb: asked?.verb ?? 'nonresource',
      group: asked?.type.group ?? '',
      resource: asked?.type.plural ?? '',
      name: asked?.name ?? '',
    } as const;
    let user = administrator;
    let bytesIn = 0;
    const record = (status: number) => {
      this.requests.push({
        ...facts,
        method,
        path: `${url.pathname}${url.search}`,
        namespace: asked?.namespace ?? '',
        user: user.username,
        userAgent: request.headers['user-agent'] ?? '',
        status,
        bytesIn,
      });
    };
    response.setHeader('date', new Date(this.#now()).toUTCString());
    const warnings: string[] = [];
    let actions: readonly FaultAction[] = [];
    try {
      const body = await readBody(request);
      bytesIn = Buffer.byteLength(body);
      let answer: Answer | undefined;
      try {
        const accountOf = (token: string) => this.#tokens.userOf(token);
        user = authenticate(request.headers.authorization, this.#options.tokens, accountOf);
        actions = this.faults.take({ ...facts, user: user.username });
        const isAnswered = await this.#suffer(actions, response);
        if (!isAnswered) {
          record(0);
          return;
        }
        answer = this.#answer(asked, request, response, url, body, user, actions, warnings);
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        answer = { status: error.code, body: error.toStatus() };
        const { retryAfterSeconds } = error.details ?? {};
        if (retryAfterSeconds !== undefined) response.setHeader('retry-after', String(retryAfterSeconds));
      }
      record(answer?.status ?? 200);
      if (answer !== undefined) send(response, answer, warnings, actions);
    } catch (error) {
      // A fault of this server is an error of the test.
      const message = error instanceof Error ? `${error.message}\n${error.stack ?? ''}` : String(error);
      record(500);
      const broken = new ApiError(500, 'InternalError', `the test API server failed: ${message}`);
      if (response.headersSent) response.destroy();
      else send(response, { status: 500, body: broken.toStatus() }, [], []);
    }
  }

  /** @returns whether there will be an answer */
  async #suffer(actions: readonly FaultAction[], response: ServerResponse): Promise<boolean> {
    for (const action of actions) {
      switch (action.do) {
        case 'delay':
          await new Promise((resolve) => {
            setTimeout(resolve, action.ms).unref();
          });
          break;
        case 'stall':
          return false;
        case 'drop':
          response.socket?.destroy();
          return false;
        case 'answer': {
          const { code, reason = reasons[code] ?? '', message = 'injected', retryAfterSeconds } = action;
          throw new ApiError(
            code,
            reason,
            message,
            retryAfterSeconds === undefined ? undefined : { retryAfterSeconds },
          );
        }
        case 'reset':
        case 'lose-answer':
        case 'empty-list':
        case 'stale':
          break;
      }
    }
    return true;
  }

  #answer(
    asked: ResourceRequest | undefined,
    request: IncomingMessage,
    response: ServerResponse,
    url: URL,
    body: string,
    user: User,
    actions: readonly FaultAction[],
    warnings: string[],
  ): Answer | undefined {
    if (asked === undefined) return this.#answerPath(request, url, body, user);
    this.#authorize(asked, user, url.searchParams);
    const { type, namespace, name, subresource, verb } = asked;
    if (type === podMetricsType) return { status: 200, body: this.#options.podMetrics?.answer(asked) };
    const target: Target = { type, namespace, name, subresource };
    const query = url.searchParams;
    const warn = (text: string) => warnings.push(text);
    const writes = () => writeOptions(request, query, warn);
    const one = (object: KubeObject, status = 200): Answer => ({ status, body: object });
    switch (verb) {
      case 'get': {
        const stale = actions.find((action) => action.do === 'stale');
        if (stale === undefined) return one(this.#resources.get(target));
        const old = this.store.list(storageOf(type), stale.revision) ?? [];
        const found = old.find(([key]) => key === keyOf(namespace, name))?.[1];
        return found === undefined
          ? one(this.#resources.get({ ...target, name: '' }))
          : one(view(type, found));
      }
      case 'list':
        return this.#list(asked, query, actions);
      case 'watch':
        this.#watch(asked, query, response);
        return undefined;
      case 'create':
        return one(this.#resources.create(type, namespace, readObject(request, body), writes()), 201);
      case 'update':
        return one(this.#resources.update(target, readObject(request, body), writes()));
      case 'patch': {
        const patchType = patchTypeOf(request);
        const patch = readObject(request, body);
        const { object, isNew } = this.#resources.patch(target, patchType, patch, writes());
        return one(object, isNew ? 201 : 200);
      }
      case 'delete': {
        const given = body === '' ? undefined : readObject(request, body);
        const { object, isGone } = this.#resources.delete(target, deleteOptions(given, query));
        if (!isGone) return one(object);
        const { uid } = object.metadata;
        const group = type.group === '' ? {} : { group: type.group };
        return { status: 200, body: success({ name, ...group, kind: type.plural, uid }) };
      }
      case 'deletecollection': {
        const given = body === '' ? undefined : readObject(request, body);
        const page = listPage(this.store, type, namespace, query);
        for (const { metadata } of page.items) {
          const each = { type, namespace: metadata.namespace ?? '', name: metadata.name };
          this.#resources.delete(each, deleteOptions(given, query));
        }
        return {
          status: 200,
          body: {
            apiVersion: apiVersionOf(type),
            kind: type.listKind,
            metadata: page.listMeta,
            items: page.items,
          },
        };
      }
      case 'nonresource':
        return undefined;
    }
  }

  #list(
    { type, namespace }: ResourceRequest,
    query: URLSearchParams,
    actions: readonly FaultAction[],
  ): Answer {
    const stale = actions.find((action) => action.do === 'stale');
    const page = listPage(this.store, type, namespace, query, stale?.revision);
    const isEmpty = actions.some((action) => action.do === 'empty-list');
    const items = isEmpty ? [] : page.items;
    const metadata = isEmpty ? { resourceVersion: page.listMeta['resourceVersion'] } : page.listMeta;
    const body = {
      apiVersion: apiVersionOf(type),
      kind: type.listKind,
      metadata,
      items: asListed(type, items),
    };
    return { status: 200, body };
  }

  #watch({ type, namespace }: ResourceRequest, query: URLSearchParams, response: ServerResponse): void {
    const asked = { type, namespace, query };
    const watch = new Watch(asked, this.store, response, this.#options.bookmarkMs ?? 60_000);
    this.#watches.add(watch);
    void watch.isOver.then(() => this.#watches.delete(watch));
  }

  #allows(attributes: Attributes): boolean {
    return this.#options.authorize?.(attributes) ?? true;
  }

  #authorize(asked: ResourceRequest, user: User, query: URLSearchParams): void {
    const { verb, type, namespace } = asked;
    const subresource = asked.subresource ?? '';
    const { group, plural: resource } = type;
    // Who asks for all that are called so asks for one.
    const name = asked.name || (/^metadata\.name=([^,]+)$/.exec(query.get('fieldSelector') ?? '')?.[1] ?? '');
    if (this.#allows({ user, verb, group, resource, subresource, namespace, name })) return;
    const what = subresource === '' ? resource : `${resource}/${subresource}`;
    const where = namespace === '' ? 'at the cluster scope' : `in the namespace "${namespace}"`;
    const who = `User "${user.username}" cannot ${verb} resource "${what}"`;
    throw forbidden(type, name, `${who} in API group "${group}" ${where}`);
  }

  /** What is created without being kept: tokens and reviews. */
  #answerPost(pathname: string, body: unknown, user: User): Mapping | undefined {
    const assertAllowed = (what: Pick<Attributes, 'group' | 'resource'> & Partial<Attributes>): void => {
      const asked = { user, verb: 'create', subresource: '', namespace: '', name: '', ...what };
      if (this.#allows(asked)) return;
      throw new ApiError(403, 'Forbidden', `User "${user.username}" cannot ${formatRight(asked)}`);
    };
    const review = reviewOf(pathname);
    if (review !== undefined) {
      // Everybody may ask about himself.
      if (!review.resource.startsWith('self')) assertAllowed(review);
      const userOf = (token: string) => this.#tokens.userOf(token) ?? this.#options.tokens?.get(token);
      return answerReview(review.resource, body, user, userOf, (attributes) => this.#allows(attributes));
    }
    const account = /^\/api\/v1\/namespaces\/([^/]+)\/serviceaccounts\/([^/]+)\/token$/.exec(pathname);
    if (account === null) return undefined;
    const [, namespace = '', name = ''] = account;
    assertAllowed({ group: '', resource: 'serviceaccounts', subresource: 'token', namespace, name });
    return this.#tokens.create(namespace, name, body);
  }

  #answerPath(request: IncomingMessage, url: URL, body: string, user: User): Answer {
    const { pathname } = url;
    if (request.method === 'POST') {
      const answer = this.#answerPost(pathname, readObject(request, body), user);
      if (answer !== undefined) return { status: 201, body: answer };
    }
    if (pathname === '/version')
      return { status: 200, body: { major: '1', minor: '34', gitVersion: 'v1.34.0' } };
    const served = this.#resources.types.find(({ group }) => pathname === `/apis/${group}`);
    if (served !== undefined) return { status: 200, body: { kind: 'APIGroup', name: served.group } };
    return { status: 404, body: '404 page not found\n', contentType: 'text/plain' };
  }
}

/** Entries of a list of a built-in kind do not say again what they are. */
function asListed(type: ResourceType, items: readonly KubeObject[]): readonly Mapping[] {
  if (type.isCustom) return items;
  return items.map((object) => {
    const { apiVersion: _, kind: __, ...rest } = object;
    return rest;
  });
}

const ownWrite = {
  manager: 'kube-apiserver',
  isDryRun: false,
  fieldValidation: 'Strict',
  isForced: false,
  warn: () => {},
} as const;

const reasons: Readonly<Record<number, string>> = {
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'NotFound',
  409: 'Conflict',
  410: 'Expired',
  429: 'TooManyRequests',
  500: 'InternalError',
  503: 'ServiceUnavailable',
  504: 'Timeout',
};

function success(details: Mapping): Mapping {
  return { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details };
}
