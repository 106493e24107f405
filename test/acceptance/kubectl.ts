import { execFile } from 'node:child_process';
import type { Options } from './options.ts';

/** kubectl in one context and namespace. */
export class Kubectl {
  readonly #options: Options;
  readonly #signal: AbortSignal | undefined;

  /** @param signal refuses further commands */
  constructor(options: Options, signal?: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
  }

  async run(args: readonly string[], input = ''): Promise<string> {
    this.#signal?.throwIfAborted();
    const { context, namespace, timeoutSeconds } = this.#options;
    const all = [`--context=${context}`, `--namespace=${namespace}`, ...args];
    const limits = { timeout: 1000 * timeoutSeconds, maxBuffer: 2 ** 28 };
    return new Promise((resolve, reject) => {
      const child = execFile('kubectl', all, limits, (error, stdout, stderr) => {
        if (error === null) return resolve(stdout);
        if (error.code === 'ENOENT') return reject(new Error('kubectl is not on the PATH. Install it.'));
        const cause = error.killed ? `no end within ${timeoutSeconds} s` : stderr.trim();
        reject(new Error(`kubectl ${args.slice(0, 2).join(' ')}: ${cause}`));
      });
      child.stdin?.on('error', () => {}).end(input);
    });
  }

  /** @param what the arguments of `kubectl get` */
  async get<T>(what: string): Promise<T> {
    return JSON.parse(await this.run(['get', ...what.split(' '), '--output=json']));
  }

  async create(...items: readonly object[]): Promise<void> {
    await this.run(['create', '--filename=-'], JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  }

  async patch(what: string, spec: object): Promise<void> {
    await this.run(['patch', what, '--type=merge', `--patch=${JSON.stringify({ spec })}`]);
  }
}
