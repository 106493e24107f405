/** A real kube-apiserver with an etcd of its own, both on loopback only. */
import { spawn, type ChildProcess } from 'node:child_process';
import { generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Agent, fetch } from 'undici';
import { findKubernetesProgram } from '../../tools/kubernetes-programs.ts';
import { makeCertificate } from '../unit/lib/kube/certificates.ts';
import { until } from '../support/until.ts';
import { auditPolicy, readAuditLog, type AuditedRequest } from './audit-log.ts';
import { kubeconfigOf } from './kubeconfig.ts';

export interface RealServer {
  /** Of an administrator. */
  readonly kubeconfig: string;
  readonly kubeconfigFile: string;
  auditedRequests(): AuditedRequest[];
  /** The keys of all objects in etcd. */
  listKeys(): Promise<string[]>;
  /** Removes objects from etcd, whatever finalizers and controllers would have to say. */
  deleteKeys(keys: readonly string[]): Promise<void>;
  /** Writes at most 128 objects into etcd by their keys, which costs a fraction of a request each. Nothing is validated. */
  putKeys(objects: readonly (readonly [key: string, json: string])[]): Promise<void>;
  close(): Promise<void>;
}

const readyWithinMs = 300_000;
/** Between finding a free port and using it, somebody else may have taken it. */
const attempts = 3;

export async function startRealServer(): Promise<RealServer> {
  for (let attempt = 1; ; attempt++) {
    const run = new Run();
    try {
      return await run.start();
    } catch (error) {
      await run.close();
      if (attempt === attempts || !String(error).includes('address already in use')) throw error;
    }
  }
}

type Program = 'etcd' | 'kube-apiserver';

class Run implements RealServer {
  readonly #folder = mkdtempSync(path.join(tmpdir(), 'lvs-apiserver-'));
  readonly #children = new Map<Program, ChildProcess>();
  #etcdUrl = '';
  kubeconfig = '';
  kubeconfigFile = '';

  readonly #onExit = (): void => this.#remove();

  constructor() {
    process.once('exit', this.#onExit);
    for (const signal of endingSignals) process.once(signal, exitNow);
  }

  async start(): Promise<RealServer> {
    const [clientPort, peerPort, port] = await freePorts(3);
    const etcdUrl = `http://127.0.0.1:${clientPort}`;
    this.#etcdUrl = etcdUrl;
    const url = `https://127.0.0.1:${port}`;
    this.#spawn('etcd', etcdArguments(this.#folder, etcdUrl, `http://127.0.0.1:${peerPort}`));
    const token = randomBytes(16).toString('hex');
    // A lab reaches the host's loopback address as 10.0.2.2.
    const certificate = makeCertificate('kube-apiserver', undefined, ['10.0.2.2']);
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const files = {
      certificate: this.#write('server.crt', certificate.cert),
      key: this.#write('server.key', certificate.key),
      tokens: this.#write('tokens.csv', `${token},kubernetes-admin,1,system:masters\n`),
      auditPolicy: this.#write('audit-policy.json', JSON.stringify(auditPolicy)),
      auditLog: this.#write('audit.log', ''),
      accountKey: this.#write('accounts.key', privateKey.export({ type: 'sec1', format: 'pem' }).toString()),
    };
    this.#spawn('kube-apiserver', serverArguments({ ...files, etcdUrl, port }));
    this.kubeconfig = kubeconfigOf(url, token, certificate.cert);
    this.kubeconfigFile = this.#write('kubeconfig', this.kubeconfig);
    await this.#whenReady(url, token, new Agent({ connect: { ca: certificate.cert } }));
    return this;
  }

  auditedRequests(): AuditedRequest[] {
    return readAuditLog(this.#log('audit'));
  }

  async listKeys(): Promise<string[]> {
    // In ASCII, "0" follows "/".
    const range = { key: btoa('/registry/'), range_end: btoa('/registry0'), keys_only: true };
    const { kvs } = (await this.#askEtcd('range', range)) as {
      readonly kvs: readonly { readonly key: string }[];
    };
    return kvs.map(({ key }) => atob(key));
  }

  async deleteKeys(keys: readonly string[]): Promise<void> {
    // A transaction of etcd has at most 128 operations.
    for (let at = 0; at < keys.length; at += 128) {
      const success = keys.slice(at, at + 128).map((key) => ({ request_delete_range: { key: btoa(key) } }));
      await this.#askEtcd('txn', { success });
    }
  }

  async putKeys(objects: readonly (readonly [key: string, json: string])[]): Promise<void> {
    const success = objects.map(([key, json]) => ({ request_put: { key: btoa(key), value: btoa(json) } }));
    await this.#askEtcd('txn', { success });
  }

  async #askEtcd(method: string, body: object): Promise<unknown> {
    const response = await fetch(`${this.#etcdUrl}/v3/kv/${method}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    if (!response.ok) throw new Error(`etcd ${method}: ${await response.text()}`);
    return response.json();
  }

  async close(): Promise<void> {
    const running = [...this.#children.values()].filter((child) => !hasEnded(child));
    for (const child of running) child.ref();
    const ended = Promise.all(running.map((child) => once(child, 'exit')));
    this.#remove();
    await ended;
    process.off('exit', this.#onExit);
    for (const signal of endingSignals) process.off(signal, exitNow);
  }

  async #whenReady(url: string, token: string, dispatcher: Agent): Promise<void> {
    const headers = { authorization: `Bearer ${token}` };
    const isReady = async () => {
      const dead = [...this.#children].find(([, child]) => hasEnded(child));
      if (dead !== undefined) throw new Error(`${dead[0]} ended at once:\n${this.#lastLogLine(dead[0])}`);
      return (await fetch(`${url}/readyz`, { dispatcher, headers }).catch(() => undefined))?.ok;
    };
    const seen = () => this.#lastLogLine('kube-apiserver');
    try {
      await until('kube-apiserver is ready', isReady, { timeoutMs: readyWithinMs, intervalMs: 250, seen });
    } finally {
      await dispatcher.close();
    }
  }

  #spawn(name: Program, args: readonly string[]): void {
    const program = findKubernetesProgram(name);
    const log = openSync(this.#log(name), 'w');
    // The server ends a write after 34 s, which a CRD can take on a busy machine. Without root, nice only warns.
    const command = ['--adjustment=-10', program, ...args];
    // Less garbage collection makes the start cheaper. Without a limit, 100,000 pods would then take 14 GB.
    const env = { GOGC: '400', GOMEMLIMIT: '10GiB' };
    const child = spawn('nice', command, { stdio: ['ignore', log, log], env });
    closeSync(log);
    // A server that suites share is never closed: it ends with this process.
    child.unref();
    child.on('error', (error) => writeFileSync(this.#log(name), `${error.message}\n`, { flag: 'a' }));
    this.#children.set(name, child);
  }

  #write(name: string, content: string): string {
    const file = path.join(this.#folder, name);
    writeFileSync(file, content, { mode: 0o600 });
    return file;
  }

  #log(name: string): string {
    return path.join(this.#folder, `${name}.log`);
  }

  #lastLogLine(name: string): string {
    return readFileSync(this.#log(name), 'utf8').trimEnd().split('\n').slice(-20).join('\n');
  }

  /** The data is thrown away, so there is no reason to wait for a graceful shutdown. */
  #remove(): void {
    for (const child of this.#children.values()) if (!hasEnded(child)) child.kill('SIGKILL');
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** A process that a signal ends emits no `exit`, and would leave its servers behind. */
function exitNow(): void {
  process.exit(1);
}

/** Also of a program that could not be started. */
function hasEnded(child: ChildProcess): boolean {
  return child.pid === undefined || child.exitCode !== null || child.signalCode !== null;
}

function etcdArguments(folder: string, clientUrl: string, peerUrl: string): string[] {
  return [
    '--name=test',
    `--data-dir=${path.join(folder, 'etcd')}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=test=${peerUrl}`,
    '--log-level=warn',
    '--unsafe-no-fsync',
  ];
}

function serverArguments(options: {
  readonly etcdUrl: string;
  readonly port: number;
  readonly certificate: string;
  readonly key: string;
  readonly tokens: string;
  readonly accountKey: string;
  readonly auditPolicy: string;
  readonly auditLog: string;
}): string[] {
  return [
    `--etcd-servers=${options.etcdUrl}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    `--secure-port=${options.port}`,
    `--tls-cert-file=${options.certificate}`,
    `--tls-private-key-file=${options.key}`,
    `--token-auth-file=${options.tokens}`,
    '--authorization-mode=RBAC',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${options.accountKey}`,
    `--service-account-signing-key-file=${options.accountKey}`,
    '--service-cluster-ip-range=10.96.0.0/16,fd00:96::/108',
    `--audit-policy-file=${options.auditPolicy}`,
    `--audit-log-path=${options.auditLog}`,
    '--allow-privileged',
    // On a busy machine, it would answer 429.
    '--enable-priority-and-fairness=false',
    // The Service `kubernetes` cannot have an endpoint on loopback.
    '--endpoint-reconciler-type=none',
    // Nobody makes service accounts here, and without one no pod would be admitted.
    '--disable-admission-plugins=ServiceAccount',
  ];
}

/** Ports that nobody listens on, all at once so that they differ. */
async function freePorts(count: 3): Promise<[number, number, number]>;
async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports: number[] = [];
  for (const server of servers) {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address !== null && typeof address === 'object') ports.push(address.port);
  }
  await Promise.all(
    servers.map(async (server) => {
      server.close();
      await once(server, 'close');
    }),
  );
  return ports;
}
