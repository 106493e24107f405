import { spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LvsError } from '#base';
import { Daemon, findDaemonProgram } from '#runtime';
import { translateWriteErrors, readSymlink, replaceSymlink } from './files.ts';
import { sendCommand } from './command-socket.ts';
import { findProcesses } from './processes.ts';

/** A check of 10,000 backends takes two seconds. */
const checkTimeoutMs = 60_000;

/** An exit of the master. Every exit counts, also one after `stop` or `kill`, except one after `finish`. */
export interface MasterExit {
  readonly pid: number;
  /** The last alerts in HAProxy's log, or the signal, as far as they are known. */
  readonly cause: string;
}

export interface RunningWorker {
  /** The hash that identifies its configuration. It is written as the `description`, which `show info` reports. */
  readonly configurationHash: string;
  /** Changes whenever HAProxy reads its files. */
  readonly id: string;
}

/** The HAProxy of one folder: a long-lived master, and a worker for each configuration that still has clients. */
export class HaproxyProcess {
  readonly #folder: string;
  readonly #file: string;
  readonly #daemon: Daemon;
  /** The master, if this process has started it. */
  #child: ChildProcess | undefined;
  #exit: MasterExit | undefined;
  /** The pid of the last master whose exit has been recorded. */
  #exitedPid: number | undefined;
  /** The last known pid of the master. The pid file can be lost, and on a full disk it stays empty. */
  #knownPid: number | undefined;

  /** @param file the configuration file */
  constructor(folder: string, file: string) {
    this.#folder = folder;
    this.#file = file;
    this.#daemon = new Daemon('haproxy', {
      pidFile: join(folder, 'haproxy.pid'),
      logFile: join(folder, 'haproxy.log'),
      errorCode: 'LVS_SWITCH_UNAVAILABLE',
    });
  }

  /** The socket for commands to the newest worker. */
  get socket(): string {
    return join(this.#folder, 'haproxy.sock');
  }

  /** The master socket, through which commands reach any worker. */
  get masterSocket(): string {
    return join(this.#folder, 'master.sock');
  }

  get isRunning(): boolean {
    return this.pid !== undefined;
  }

  /** Describes the newest worker, or returns undefined while HAProxy is starting. */
  async findWorker(): Promise<RunningWorker | undefined> {
    if (!existsSync(this.socket)) return undefined;
    try {
      const info = await sendCommand(this.socket, 'show info');
      const configurationHash = /^description: (.*)$/m.exec(info)?.[1];
      return configurationHash === undefined
        ? undefined
        : { configurationHash, id: `${this.pid} ${/^Pid: (.*)$/m.exec(info)?.[1]}` };
    } catch {
      return undefined;
    }
  }

  /** @throws LvsError LVS_SWITCH_UNAVAILABLE with the first line that HAProxy rejects */
  check(file: string): void {
    const { status, signal, error, stderr } = spawnSync(findHaproxy(), ['-c', '-f', file], {
      encoding: 'utf8',
      timeout: checkTimeoutMs,
      // HAProxy repeats a warning for each backend.
      maxBuffer: Number.POSITIVE_INFINITY,
    });
    if (status === 0) return;
    if (status === null)
      throw new LvsError(
        'LVS_SWITCH_UNAVAILABLE',
        `HAProxy did not finish the check of its configuration: ${error?.message ?? signal}.`,
        { hint: 'The check is retried. Check whether this host has free CPU time and memory.' },
      );
    const alert = /\[ALERT\][^:]*: (.*)/.exec(stderr)?.[1] ?? stderr.trim();
    throw new LvsError('LVS_SWITCH_UNAVAILABLE', `HAProxy refuses its configuration: ${alert}`);
  }

  /** Returns each exit of the master once, unless `finish` has caused it. */
  takeExit(): MasterExit | undefined {
    this.#noteExit();
    const exit = this.#exit;
    this.#exit = undefined;
    return exit;
  }

  /**
   * @param pids some workers. By default, all processes are killed, because a hung worker outlives its master and
   * keeps the ports.
   * @returns how many processes there were
   */
  kill(pids = findProcesses(this.#daemon.pidFile)): number {
    for (const pid of pids) this.#daemon.signal(pid, 'SIGKILL');
    return pids.length;
  }

  /** Starts HAProxy, which outlives this process, so that clients are served without us. */
  start(): void {
    // The cause of an earlier exit is read first, because starting empties the log.
    this.#noteExit();
    const args = ['-W', '-S', `${this.masterSocket},mode,600`, '-p', this.#daemon.pidFile, '-f', this.#file];
    const child = translateWriteErrors(() => {
      rmSync(this.#finishingMarker, { force: true });
      return this.#daemon.start(findHaproxy(), args);
    });
    this.#knownPid = child.pid;
    this.#child = child;
  }

  /**
   * Whether the master cannot receive signals yet. After starting a worker, it executes itself again, and discards
   * signals until then.
   */
  get isLoading(): boolean {
    const { pid } = this;
    return pid !== undefined && this.#daemon.lacksSignalHandler(pid, 'SIGUSR2');
  }

  /** A new worker takes over the listeners. The old one exits when its last client has left. */
  reload(): void {
    // The log is emptied first. Each reload logs a line for each backend, which would otherwise fill the disk.
    if (existsSync(this.#daemon.logFile)) translateWriteErrors(() => truncateSync(this.#daemon.logFile));
    this.#daemon.signal(this.pid, 'SIGUSR2');
  }

  /** Ends an old worker with its connections. */
  endWorker(pid: number): void {
    this.#daemon.signal(pid, 'SIGTERM');
  }

  /** Stops HAProxy gracefully: it finishes all requests and then exits. */
  stop(): void {
    this.#daemon.signal(this.pid, 'SIGUSR1');
  }

  /** Stops HAProxy gracefully, and leaves a marker so that the reconciler does not reload it meanwhile. */
  finish(): void {
    const pid = this.pid;
    if (pid === undefined) return;
    replaceSymlink(this.#finishingMarker, String(pid));
    try {
      this.stop();
    } catch (error) {
      // HAProxy goes on serving, so the marker must go, or it would get no more changes.
      rmSync(this.#finishingMarker, { force: true });
      throw error;
    }
  }

  /** Whether HAProxy is finishing its last requests. A reload would cancel that shutdown. */
  get isShuttingDown(): boolean {
    const markedPid = readSymlink(this.#finishingMarker);
    return markedPid !== undefined && Number(markedPid) === this.pid;
  }

  /**
   * Writes the pid file again if it is lost. Without it, the next L7 switch process would mistake HAProxy for an
   * unrelated program.
   */
  restorePidFile(): void {
    const pid = this.pid;
    if (pid !== undefined && pid !== this.#daemon.pid)
      translateWriteErrors(() => writeFileSync(this.#daemon.pidFile, `${pid}\n`));
  }

  /** The last alert or line that HAProxy has logged, for error messages. */
  async readLastLogLine(): Promise<string> {
    // In a pod, HAProxy is quiet and has no log file. From 2.7, its master keeps the messages of the last reload.
    const lines = existsSync(this.#daemon.logFile)
      ? this.#daemon.readLog()
      : (await sendCommand(this.masterSocket, 'show startup-logs;quit').catch(() => '')).split('\n');
    return (lines.findLast((line) => line.includes('ALERT')) ?? lines.at(-1) ?? '').replace(/^.*?\) : /, '');
  }

  #noteExit(): void {
    const pid = this.#knownPid;
    if (pid === undefined || pid === this.#exitedPid || this.#daemon.isDaemonProcess(pid)) return;
    this.#exitedPid = pid;
    if (readSymlink(this.#finishingMarker) === String(pid)) return;
    const signal = this.#child?.pid === pid ? this.#child.signalCode : null;
    const alerts = this.#daemon.readLog().flatMap((line) => /^\[ALERT\].*?\) : (.*)/.exec(line)?.[1] ?? []);
    this.#exit = { pid, cause: signal ?? (alerts.slice(-3).join('; ') || 'unknown') };
  }

  /**
   * The marker holds the master's pid, so it does not apply to the next master. As a symlink, it needs no disk space.
   */
  get #finishingMarker(): string {
    return join(this.#folder, 'finishing');
  }

  /** The pid of the master, or undefined if it is not running. */
  get pid(): number | undefined {
    this.#noteExit();
    const knownPid = this.#knownPid;
    const found =
      this.#daemon.pid ??
      (knownPid !== undefined && this.#daemon.isDaemonProcess(knownPid) ? knownPid : undefined);
    this.#knownPid = found ?? knownPid;
    return found;
  }
}

/** @throws LvsError LVS_SWITCH_UNAVAILABLE */
export function findHaproxy(): string {
  const found = findDaemonProgram('haproxy');
  if (found !== undefined) return found;
  throw new LvsError('LVS_SWITCH_UNAVAILABLE', 'haproxy is not installed on this host.', {
    hint: 'Install the package haproxy. Its own service is not needed.',
  });
}
