/**
 * The API servers that suites run on. A suite is written once, for an `Environment`, and gets an empty server:
 * the in-process one, or a real kube-apiserver. Pods, nodes and EndpointSlices are objects that suites write.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe } from 'node:test';
import {
  KubeClient,
  kubeconfigCredentials,
  openTransport,
  systemTimers,
  type CredentialSource,
  type KubeTransport,
} from '#kube';
import { time } from '../unit/lib/kube/own-time.ts';
import type { AuditedRequest } from './audit-log.ts';
import { ask, openConnection, type Connection } from './client.ts';
import { kubectlFor, type Kubectl } from './kubectl.ts';
import { borrowRealServer, type BorrowedServer } from './real-servers.ts';
import { readDefinitions } from './resource-type.ts';
import { hasRealServer } from './server-choice.ts';
import { serviceAccountToken, type ServiceAccount } from './service-account.ts';
import { startApiServer, type ApiServer, type ApiServerOptions } from './start-api-server.ts';

export type ServerKind = 'in-process' | 'kube-apiserver';

export interface EnvironmentOptions extends ApiServerOptions {
  /**
   * A real server is emptied after the suite, and serves the next one of this process that has the same CRDs.
   * Not for suites that write RBAC objects, admission policies or CRDs, or read the audit log.
   */
  readonly isShared?: boolean;
}

type Suite = (environment: Environment) => void;

/** The layer `unit` runs the suite on the in-process server, and the layer `apiserver` on a real one. */
export function onEveryServer(name: string, suite: Suite, options: ApiServerOptions = {}): void {
  register(hasRealServer ? 'kube-apiserver' : 'in-process', name, suite, { ...options, isShared: true });
}

/** For suites about RBAC, admission, validation, kubectl or helm, in `test/chart` or in a file `*.real.test.ts`. */
export function onRealServer(
  name: string,
  suite: Suite,
  options: Pick<EnvironmentOptions, 'definitions' | 'isShared'> = {},
): void {
  if (!hasRealServer) throw new Error(`"${name}" needs a real API server: name its file *.real.test.ts`);
  register('kube-apiserver', name, suite, options);
}

function register(kind: ServerKind, name: string, suite: Suite, options: EnvironmentOptions): void {
  describe(`${name}, on ${kind === 'in-process' ? 'the in-process API server' : kind}`, () => {
    const environment = new Environment(kind, options);
    before(() => environment.open());
    suite(environment);
    // Hooks run in order, and those of the suite still need the server.
    after(() => environment.close());
  });
}

interface OpenParts {
  readonly connection: Connection;
  readonly kubeconfigFile: string;
  readonly credentials: CredentialSource;
  readonly inProcess: ApiServer | undefined;
  readonly real: BorrowedServer | undefined;
}

/** One API server with our definitions and a namespace for the suite. Known before it is open: kind and namespace. */
export class Environment implements Connection {
  readonly kind: ServerKind;
  /** Part of every name that is not inside a namespace of the suite. */
  readonly prefix = `lvs-test-${randomBytes(3).toString('hex')}`;
  readonly namespace = this.prefix;
  readonly #options: EnvironmentOptions;
  readonly #closers: (() => Promise<void> | void)[] = [];
  readonly #checks: (() => void)[] = [];
  #parts: OpenParts | undefined;

  constructor(kind: ServerKind, options: EnvironmentOptions = {}) {
    this.kind = kind;
    this.#options = options;
  }

  get isReal(): boolean {
    return this.kind !== 'in-process';
  }

  /** Whether dependents and the content of namespaces are deleted, as kube-controller-manager does it. */
  get collectsGarbage(): boolean {
    return !this.isReal && this.#options.collectsGarbage !== false;
  }

  get url(): string {
    return this.#open.connection.url;
  }

  get dispatcher(): Connection['dispatcher'] {
    return this.#open.connection.dispatcher;
  }

  get headers(): Connection['headers'] {
    return this.#open.connection.headers;
  }

  /** Path of a kubeconfig of an administrator. */
  get kubeconfigFile(): string {
    return this.#open.kubeconfigFile;
  }

  get credentials(): CredentialSource {
    return this.#open.credentials;
  }

  /** The server of this process, with its faults; undefined: a real one. */
  get inProcess(): ApiServer | undefined {
    return this.#open.inProcess;
  }

  /** A name for an object outside namespaces. */
  clusterName(name: string): string {
    return `${this.prefix}-${name}`;
  }

  /** A connection of `src/lib/kube`, as an administrator. */
  connect(): KubeClient {
    const transport: KubeTransport = openTransport({
      credentials: this.credentials,
      clock: { monotonicMs: () => performance.now(), wallMs: () => Date.now() },
      timers: systemTimers,
    });
    this.#closers.push(() => transport.close());
    return new KubeClient(transport);
  }

  /** Path of a kubeconfig of a ServiceAccount, which is made where it is missing. */
  async kubeconfigOf(account: ServiceAccount): Promise<string> {
    const token = await serviceAccountToken(this, account);
    const file = `${this.kubeconfigFile}-${account.name}-${randomBytes(3).toString('hex')}`;
    const administrators = readFileSync(this.kubeconfigFile, 'utf8');
    const users = [{ name: 'test', user: { token } }];
    const config = { ...(JSON.parse(administrators) as object), users };
    writeFileSync(file, JSON.stringify(config), { mode: 0o600 });
    return file;
  }

  /** What ServiceAccounts have asked of a real server. A request is logged a moment after its response. */
  auditedRequests(): AuditedRequest[] {
    const { real } = this.#open;
    if (real === undefined) throw new Error('only a real API server has an audit log');
    return real.server.auditedRequests();
  }

  /** For a real server only: the in-process one has no discovery. */
  kubectl(): Kubectl {
    const kubectl = kubectlFor(this.kubeconfigFile);
    this.#closers.push(() => kubectl[Symbol.dispose]());
    return kubectl;
  }

  /** Makes another namespace; it goes with the environment. */
  async openNamespace(suffix: string, labels: Readonly<Record<string, string>> = {}): Promise<string> {
    return this.#makeNamespace(`${this.prefix}-${suffix}`, labels);
  }

  async open(): Promise<void> {
    this.#parts = await this.#start();
    await this.#makeNamespace(this.namespace);
  }

  /** The check runs after all is closed, so that its failure leaves no server behind. */
  checkAtClose(check: () => void): void {
    this.#checks.push(check);
  }

  async close(): Promise<void> {
    for (const close of this.#closers.toReversed()) await close();
    for (const check of this.#checks) check();
  }

  get #open(): OpenParts {
    if (this.#parts === undefined) throw new Error('the environment is not open yet');
    return this.#parts;
  }

  async #start(): Promise<OpenParts> {
    const { definitions = readDefinitions(), isShared = false } = this.#options;
    const real = this.isReal ? await borrowRealServer(definitions, isShared) : undefined;
    const inProcess = this.isReal
      ? undefined
      : await startApiServer({ now: () => time.wallMs(), ...this.#options });
    const folder = mkdtempSync(path.join(tmpdir(), 'lvs-environment-'));
    const kubeconfigFile = path.join(folder, 'kubeconfig');
    writeFileSync(kubeconfigFile, inProcess?.kubeconfig() ?? real?.server.kubeconfig ?? '', { mode: 0o600 });
    this.#closers.push(async () => {
      rmSync(folder, { recursive: true, force: true });
      await inProcess?.close();
      await real?.giveBack();
    });
    const credentials = kubeconfigCredentials({ file: kubeconfigFile });
    const connection = await openConnection(credentials);
    this.#closers.push(() => connection.dispatcher.destroy());
    return { connection, kubeconfigFile, credentials, inProcess, real };
  }

  async #makeNamespace(name: string, labels: Readonly<Record<string, string>> = {}): Promise<string> {
    const { status, body } = await ask(this, 'POST', '/api/v1/namespaces', { metadata: { name, labels } });
    if (status !== 201) throw new Error(`namespace ${name}: ${body.message}`);
    return name;
  }
}
