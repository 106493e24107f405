import { spawn, spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { LvsError } from '../../base/index.ts';
import { readText } from './files.ts';
import { sendCommand } from './command-socket.ts';

/** A check of 10,000 backends takes half a second. */
const checkMs = 60_000;

/** HAProxy in one folder: a master, which stays, and a worker for each configuration that still has clients. */
export class HaproxyProcess {
  readonly #folder: string;
  readonly #file: string;
  /** The process that we have started has ended. */
  #hasEnded = false;

  /** @param file its configuration */
  constructor(folder: string, file: string) {
    this.#folder = folder;
    this.#file = file;
  }

  /** For commands to the newest worker. */
  get socket(): string {
    return join(this.#folder, 'haproxy.sock');
  }

  /** For commands to all workers. */
  get masterSocket(): string {
    return join(this.#folder, 'master.sock');
  }

  get isRunning(): boolean {
    return this.#pid !== undefined;
  }

  /** The mark of the configuration that is in force; undefined: it is starting. */
  async runningMark(): Promise<string | undefined> {
    if (!existsSync(this.socket)) return undefined;
    try {
      return /^description: (.*)$/m.exec(await sendCommand(this.socket, 'show info'))?.[1];
    } catch {
      return undefined;
    }
  }

  /** @throws LvsError LVS_SWITCH_UNAVAILABLE with the first line that HAProxy refuses */
  check(file: string): void {
    const { status, stderr } = spawnSync(findHaproxy(), ['-c', '-f', file], {
      encoding: 'utf8',
      timeout: checkMs,
    });
    if (status === 0) return;
    const alert = /\[ALERT\][^:]*: (.*)/.exec(stderr)?.[1] ?? stderr.trim();
    throw new LvsError('LVS_SWITCH_UNAVAILABLE', `HAProxy refuses its configuration: ${alert}`);
  }

  get hasFailed(): boolean {
    return this.#hasEnded;
  }

  /** It outlives this process, so that clients are served without us. */
  start(): void {
    this.#hasEnded = false;
    const log = openSync(join(this.#folder, 'haproxy.log'), 'w', 0o600);
    const child = spawn(
      findHaproxy(),
      ['-W', '-S', `${this.masterSocket},mode,600`, '-p', this.#pidFile, '-f', this.#file],
      { detached: true, stdio: ['ignore', log, log] },
    );
    closeSync(log);
    child.on('error', () => (this.#hasEnded = true));
    child.on('exit', () => (this.#hasEnded = true));
    child.unref();
  }

  /** A new worker takes the listeners over. The old one ends with its last client. */
  reload(): void {
    this.#signal('SIGUSR2');
  }

  /** Finishes all requests, then ends. */
  stop(): void {
    this.#signal('SIGUSR1');
  }

  /** What it wrote last, for messages. */
  get lastWords(): string {
    const lines = readText(join(this.#folder, 'haproxy.log'))?.split('\n') ?? [];
    return (lines.findLast((line) => line.includes('ALERT')) ?? lines.at(-2) ?? '').replace(/^.*?\) : /, '');
  }

  #signal(signal: NodeJS.Signals): void {
    const pid = this.#pid;
    if (pid !== undefined) process.kill(pid, signal);
  }

  get #pidFile(): string {
    return join(this.#folder, 'haproxy.pid');
  }

  get #pid(): number | undefined {
    const pid = Number(readText(this.#pidFile)?.split('\n')[0]);
    // The number may belong to another program by now.
    const command = pid > 0 ? readText(`/proc/${pid}/cmdline`) : undefined;
    return command?.includes(this.#pidFile) === true ? pid : undefined;
  }
}

/** @throws LvsError LVS_SWITCH_UNAVAILABLE */
export function findHaproxy(): string {
  const found = ['/usr/local/sbin', '/usr/sbin', '/sbin']
    .map((folder) => join(folder, 'haproxy'))
    .find((file) => existsSync(file));
  if (found !== undefined) return found;
  throw new LvsError('LVS_SWITCH_UNAVAILABLE', 'haproxy is not installed on this host.', {
    hint: 'Install the package haproxy. Its own service is not needed.',
  });
}
