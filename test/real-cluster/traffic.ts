/** Traffic from the client's host, and what became of it. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import type { Cluster } from './cluster.ts';
import type { Outcome, TrafficJob } from './traffic-client.ts';
import { untilPasses } from './until.ts';

export interface OpenConnection {
  pod?: string;
  responses: number;
  /** Why it broke. */
  error?: string;
}

/** Runs from its construction until `stop`. */
export class Traffic {
  readonly url: string;
  readonly connections: readonly OpenConnection[];
  /** The outcomes of new connections, in order. */
  readonly requests: Outcome[] = [];
  readonly #job: TrafficJob;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  readonly #until: typeof untilPasses;
  #slowestMs = 0;

  constructor(cluster: Pick<Cluster, 'onClient'>, job: TrafficJob, until = untilPasses) {
    this.#until = until;
    this.url = job.url;
    this.#job = job;
    this.connections = Array.from({ length: job.connections ?? 0 }, () => ({ responses: 0 }));
    const program = [
      process.execPath,
      path.join(import.meta.dirname, 'traffic-client.ts'),
      JSON.stringify(job),
    ];
    const [command = '', ...args] = cluster.onClient(program);
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    createInterface({ input: child.stdout }).on('line', (line) => this.#count(JSON.parse(line)));
    // Ctrl-C ends the child too.
    child.stdin.on('error', () => {});
    this.#child = child;
    this.#closed = once(child, 'close');
  }

  /** Why new connections failed. */
  get failures(): string[] {
    return this.requests.flatMap(({ error }) => error ?? []);
  }

  get broken(): OpenConnection[] {
    return this.connections.filter(({ error }) => error !== undefined);
  }

  get summary(): string {
    return (
      `${this.url}: ${this.failures.length} of ${this.requests.length} new connections failed, ` +
      `${this.broken.length} of ${this.connections.length} open ones broke` +
      this.broken.map(({ error }) => ` (${error})`).join('') +
      `, slowest response ${this.#slowestMs} ms`
    );
  }

  /**
   * Waits for `count` more responses on each open connection that lives, and as many new connections in a row that work.
   * @param onlyPod ignores the open connections to other pods
   */
  async flows(count = 3, onlyPod?: string): Promise<void> {
    const goals = this.connections.map(({ responses, pod }) =>
      pod === (onlyPod ?? pod) ? responses + count : 0,
    );
    const first = this.requests.length;
    await this.#until(`traffic to ${this.url} flows`, () => {
      const latest = this.requests.slice(first).slice(-count);
      const isServed = latest.length === count && latest.every(({ error }) => error === undefined);
      const isOpen = this.connections.every(
        ({ responses, error }, number) => error !== undefined || responses >= (goals[number] ?? 0),
      );
      if (isOpen && (isServed || this.#job.hasNewConnections === false)) return true;
      throw new Error(`${this.summary}; last errors: ${this.failures.slice(-3).join(', ')}`);
    });
  }

  /** Returns when every request that is under way has its outcome. */
  async stop(): Promise<void> {
    this.#child.stdin?.end();
    await this.#closed;
  }

  /** Does not wait for the requests under way, which a dead node never answers. */
  async abort(): Promise<void> {
    if (this.#child.stdin?.writable === true) this.#child.stdin.write('\n');
    await this.stop();
  }

  #count(outcome: Outcome): void {
    const { pod, error, milliseconds } = outcome;
    if (error === undefined) this.#slowestMs = Math.max(this.#slowestMs, milliseconds);
    const connection = this.connections[outcome.connection ?? -1];
    if (connection === undefined) this.requests.push(outcome);
    else if (error !== undefined) connection.error = error;
    else Object.assign(connection, { pod, responses: connection.responses + 1 });
  }
}

/** What the application saw of some requests, each on a connection of its own. */
export interface Sample {
  /** Sorted. */
  readonly pods: readonly string[];
  /** The source addresses that the pods saw, sorted. */
  readonly sources: readonly string[];
}

/** @throws Error if a request fails */
export async function sample(cluster: Cluster, url: string, curlFlags = ''): Promise<Sample> {
  const output = await cluster.run(
    `curl --silent --show-error --fail --fail-early --max-time 45 --header 'Connection: close' ${curlFlags} '${url}?[1-30]'`,
  );
  const lines = output.trim().split('\n');
  const column = (index: number): string[] =>
    [...new Set(lines.map((line) => line.split(' ')[index] ?? ''))].toSorted();
  return { pods: column(0), sources: column(1) };
}
