import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { isLvsError, LvsError, type Clock } from '#base';
import { Daemon, findDaemonProgram, readText } from '#runtime';
import { differsOnlyInVips, type RoutedMaster, type HeartbeatFiles } from './keepalived-configuration.ts';

/** The minimum interval between starts of a keepalived that exits at once. */
const restartMs = 5000;
/**
 * The heartbeat is a file whose mtime the director renews while it can serve. Another director takes over after this
 * long without a renewal, plus two of keepalived's checks. That is long enough for a restart to move no VIP, even on a
 * busy host. The kernel keeps forwarding in the meantime, and misses only configuration changes and real server
 * failures.
 */
const heartbeatTimeoutMs = 13_000;
/** keepalived wakes several times a second. It counts as hung if it has not run for this many checks. */
const checksUntilHung = 5;
const hangCheckMs = 1000;
/** The timeout of a configuration test, which normally takes a few milliseconds. */
const testTimeoutMs = 5000;
/** The log's size limit. If other directors are slow or down, keepalived logs several lines a second indefinitely. */
const maxLogBytes = 1024 * 1024;

/** Start: the director starts the process. Wait: another container does. */
export type KeepalivedStartMode = 'Start' | 'Wait';

/**
 * Manages the keepalived process, with all its files in one folder. Like the IPVS table, it outlives the director, and
 * the next director adopts it.
 */
export class KeepalivedProcess {
  readonly #folder: string;
  readonly #daemon: Daemon;
  readonly #clock: Clock;
  readonly #mode: KeepalivedStartMode;
  #currentConfiguration: string | undefined;
  /** The pid of the process that has read `#currentConfiguration`. */
  #configuredPid: number | undefined;
  #startedMs = Number.NEGATIVE_INFINITY;
  /** Whether keepalived has not been seen running since it was last started. */
  #isStartUnconfirmed = false;
  /** The last log line of a keepalived that exited right after its start. */
  #startFailure: string | undefined;
  /** keepalived's context switch count at the last check, and for how many checks it has been unchanged. */
  #activity: { readonly count: string; readonly checks: number; readonly atMs: number } | undefined;

  constructor(stateDirectory: string, clock: Clock, mode: KeepalivedStartMode) {
    this.#folder = join(stateDirectory, 'failover');
    // The pid file is outside the folder, because keepalived's container starts before the folder is created.
    this.#daemon = new Daemon('keepalived', {
      pidFile: join(stateDirectory, 'keepalived.pid'),
      logFile: this.#path('keepalived.log'),
      errorCode: 'LVS_FAILOVER_UNAVAILABLE',
    });
    this.#clock = clock;
    this.#mode = mode;
    this.#currentConfiguration = readText(this.#path('keepalived.conf'));
    this.#configuredPid = existsSync(this.#pendingReloadFile) ? undefined : this.#pid;
    // keepalived's container starts at the same time as the director.
    if (mode === 'Wait') this.#startedMs = clock.monotonicMs();
  }

  /** The configuration in force, or undefined if there is none. */
  get configuration(): string | undefined {
    return this.#currentConfiguration;
  }

  /**
   * The ip(8) batch files by which keepalived makes the routed VIPs (those that BGP announces) permanent (`keep`), or
   * lets them expire (`limit`). The VIPs are permanent only on the routed master, the one director that keepalived has
   * elected never to withdraw them.
   */
  get commandFiles(): RoutedMaster['commands'] {
    return { keep: this.#path('keep-routed'), limit: this.#path('limit-routed') };
  }

  /** The files that `writeHeartbeat` and `writeWeight` write, and that keepalived tracks. */
  get heartbeatFiles(): HeartbeatFiles {
    return {
      alive: this.#path('beat'),
      preempt: this.#path('steady'),
      healthy: this.#path('whole'),
      weightPrefix: this.#path('weight-'),
    };
  }

  get isRunning(): boolean {
    return this.#pid !== undefined;
  }

  /** Whether keepalived's VRRP child process is running. */
  get isElecting(): boolean {
    return this.#daemon.pidIn(this.#vrrpPidFile) !== undefined;
  }

  /** Whether keepalived has just been started and has not written its pid file yet. */
  get isStarting(): boolean {
    return !this.isRunning && this.#startFailure === undefined && this.#isJustStarted;
  }

  get #isJustStarted(): boolean {
    return this.#clock.monotonicMs() - this.#startedMs < restartMs;
  }

  /** Why keepalived exited, as far as is known. */
  get lastLogLine(): string {
    if (this.#mode === 'Wait') return 'the log of its container shows why.';
    return this.#startFailure ?? lastLine(this.#daemon.readLog().at(-1));
  }

  /**
   * Makes keepalived run with this configuration. Call it every second, because a process that is still starting can
   * only be reloaded later.
   * @param hasInterfaces whether all interfaces that it names are known to exist
   * @throws LvsError LVS_FAILOVER_UNAVAILABLE
   */
  ensure(configuration: string, hasInterfaces = false): void {
    const pid = this.#pid;
    if (pid !== undefined) this.#noteRunning();
    else if (!this.#isJustStarted) this.removeStalePidFiles();
    const isWritten = configuration === this.#currentConfiguration;
    if (isWritten && (pid === undefined ? this.#mode === 'Wait' : pid === this.#configuredPid)) return;
    // SIGHUP would terminate a process that has not set up its signal handling yet.
    if (pid !== undefined && !waitsForSignals(pid)) return;
    if (this.#mode === 'Start' && pid === undefined && this.#isJustStarted) return;
    if (!isWritten) this.#write(configuration, hasInterfaces && pid !== undefined);
    if (pid !== undefined) this.#daemon.signal(pid, 'SIGHUP');
    else if (this.#mode === 'Start') this.#withFiles(() => this.#start());
    else this.#startedMs = this.#clock.monotonicMs();
    this.#configuredPid = pid ?? this.#configuredPid;
    this.#withFiles(() => rmSync(this.#pendingReloadFile, { force: true }));
  }

  /**
   * Tells keepalived whether this director can serve. If not, another one that can takes over within 2 seconds.
   * @param heartbeat.mayPreempt whether it may take back the VIPs for which it is preferred
   * @param heartbeat.hasHealthyServers whether it is preferred as the routed master, the one director that never
   * withdraws the VIPs that BGP announces
   * @throws LvsError LVS_FAILOVER_UNAVAILABLE
   */
  writeHeartbeat({
    canServe,
    mayPreempt,
    hasHealthyServers,
  }: Record<'canServe' | 'mayPreempt' | 'hasHealthyServers', boolean>): void {
    // Each file's mtime is set to the future, and keepalived's track scripts pass until that time.
    const until = (this.#clock.wallMs() + heartbeatTimeoutMs) / 1000;
    const { alive, preempt, healthy } = this.heartbeatFiles;
    const heartbeat = [
      [alive, canServe],
      [preempt, mayPreempt],
      [healthy, hasHealthyServers],
    ] as const;
    this.#withFiles(() => {
      this.#limitLog();
      for (const [file, isCurrent] of heartbeat) {
        // Setting a file's mtime works even on a full disk.
        if (!existsSync(file)) writeFileSync(file, '', { mode: 0o600 });
        utimesSync(file, isCurrent ? until : 0, isCurrent ? until : 0);
      }
    });
  }

  /**
   * Sets the weight that keepalived adds to the VRRP priority of one instance. keepalived notices it at once.
   * @throws LvsError LVS_FAILOVER_UNAVAILABLE
   */
  writeWeight(virtualRouterId: number, weight: number): void {
    const file = `${this.heartbeatFiles.weightPrefix}${virtualRouterId}`;
    const text = `${String(weight).padEnd(4)}\n`;
    const before = readText(file);
    // Overwriting the same bytes works on a full disk, and keepalived never reads an empty file.
    const flag = before === undefined ? 'w' : 'r+';
    if (text !== before) this.#withFiles(() => writeFileSync(file, text, { flag, mode: 0o600 }));
  }

  /**
   * Kills a keepalived that hangs. Other directors have taken over by then, and this host would keep replying for the
   * VIPs. The next keepalived process removes them.
   * @returns an error to report if it was killed
   */
  killIfHung(): LvsError | undefined {
    // The VRRP child process does the work, so it is the one to monitor.
    const child = this.#daemon.pidIn(this.#vrrpPidFile);
    const status = child === undefined ? undefined : readText(`/proc/${child}/status`);
    const count = /^voluntary_ctxt_switches:\s+(\d+)$/m.exec(status ?? '')?.[1];
    const atMs = this.#clock.monotonicMs();
    const last = this.#activity;
    if (count === undefined) this.#activity = undefined;
    else if (last?.count !== count) this.#activity = { count, checks: 0, atMs };
    // A pause of the director itself counts as one check only, because it observed nothing in that time.
    else if (atMs - last.atMs >= hangCheckMs) this.#activity = { count, checks: last.checks + 1, atMs };
    if ((this.#activity?.checks ?? 0) < checksUntilHung) return undefined;
    for (const pid of [this.#pid, child]) this.#daemon.signal(pid, 'SIGKILL');
    this.#activity = undefined;
    this.#startedMs = Number.NEGATIVE_INFINITY;
    return new LvsError('LVS_FAILOVER_UNAVAILABLE', 'keepalived hung for 5 seconds and was terminated.', {
      hint: 'It is restarted. Check whether this host has free CPU time and memory.',
    });
  }

  /** Stops VRRP. keepalived removes the VIPs from the host and notifies the other directors. */
  stop(): void {
    const pid = this.#pid;
    const file = this.#path('keepalived.conf');
    const { keep, limit } = this.commandFiles;
    // When keepalived stops, it runs one of these batch files, which would restore VIPs that have been released since.
    for (const commandFile of [keep, limit]) rmSync(commandFile, { force: true });
    // A rename works on a full disk.
    if (existsSync(file)) renameSync(file, this.#pendingReloadFile);
    this.#currentConfiguration = undefined;
    if (this.#mode === 'Start') this.#startedMs = Number.NEGATIVE_INFINITY;
    if (pid === undefined) {
      if (!this.#isJustStarted) this.removeStalePidFiles();
    } else if (this.#mode === 'Start') this.#daemon.signal(pid, 'SIGTERM');
    else if (existsSync(this.#pendingReloadFile)) {
      if (!waitsForSignals(pid)) return;
      // Without a configuration, keepalived in its own container idles until it gets one.
      this.#daemon.signal(pid, 'SIGHUP');
    }
    rmSync(this.#pendingReloadFile, { force: true });
  }

  /**
   * Removes stale pid files. After a reboot, the pid may belong to another process, which keepalived 2.2 mistakes for
   * itself and then does not start. Do not call this while keepalived starts, because 2.3 writes into the file that it
   * found.
   */
  removeStalePidFiles(): void {
    if (this.isRunning || this.#daemon.pidIn(this.#vrrpPidFile) !== undefined) return;
    for (const file of [
      this.#daemon.pidFile,
      this.#vrrpPidFile,
      this.#daemon.pidFile.replace(/\.pid$/, '-bfd.pid'),
    ])
      try {
        rmSync(file, { force: true });
      } catch {
        // On a read-only disk, keepalived cannot start anyway, and logs why.
      }
  }

  /**
   * Tests the configuration before installing it, because an error makes keepalived exit and remove the VIPs.
   * @param maySkipTest whether the last configuration still works. A change of only the VIPs then skips the test, which
   * would delay their clients
   */
  #write(configuration: string, maySkipTest: boolean): void {
    const nextFile = this.#path('keepalived.conf.next');
    this.#withFiles(() => writeFileSync(nextFile, configuration, { mode: 0o600 }));
    if (!maySkipTest || !differsOnlyInVips(this.#currentConfiguration ?? '', configuration))
      testConfiguration(nextFile);
    this.#withFiles(() => {
      writeFileSync(this.#pendingReloadFile, '', { mode: 0o600 });
      renameSync(nextFile, this.#path('keepalived.conf'));
    });
    this.#configuredPid = undefined;
    this.#currentConfiguration = configuration;
  }

  /** Turns file errors into an LvsError, because a full or read-only disk must not stop the director's reconciles. */
  #withFiles(work: () => void): void {
    try {
      mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
      work();
    } catch (error) {
      if (isLvsError(error)) throw error;
      throw new LvsError(
        'LVS_FAILOVER_UNAVAILABLE',
        `The files of keepalived in ${this.#folder} cannot be written.`,
        {
          cause: error,
          hint: 'Check whether the disk is full or read-only. Another director takes over meanwhile.',
        },
      );
    }
  }

  #limitLog(): void {
    const file = this.#daemon.logFile;
    const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
    if (size > maxLogBytes) truncateSync(file);
  }

  /**
   * This file exists from a change of the configuration until keepalived has been signalled, so that the next director
   * process knows that a reload is still due.
   */
  get #pendingReloadFile(): string {
    return this.#path('unread');
  }

  get #pid(): number | undefined {
    return this.#daemon.pid;
  }

  get #vrrpPidFile(): string {
    return this.#daemon.pidFile.replace(/\.pid$/, '-vrrp.pid');
  }

  #noteRunning(): void {
    this.#isStartUnconfirmed = false;
    this.#startFailure = undefined;
  }

  #start(): void {
    const program = findKeepalived();
    if (this.#isStartUnconfirmed) this.#startFailure = lastLine(this.#daemon.readLog().at(-1));
    this.#isStartUnconfirmed = true;
    const files = [
      `--use-file=${this.#path('keepalived.conf')}`,
      `--pid=${this.#daemon.pidFile}`,
      `--vrrp_pid=${this.#vrrpPidFile}`,
    ];
    this.#configuredPid = this.#daemon.start(program, [
      '--vrrp',
      '--dont-fork',
      '--log-console',
      ...files,
    ]).pid;
    this.#startedMs = this.#clock.monotonicMs();
  }

  #path(file: string): string {
    return join(this.#folder, file);
  }
}

/** @throws LvsError LVS_FAILOVER_UNAVAILABLE */
function testConfiguration(file: string): void {
  const program = findKeepalived();
  const { status, stderr, stdout } = spawnSync(
    program,
    ['--vrrp', '--log-console', '--config-test', `--use-file=${file}`],
    { encoding: 'utf8', timeout: testTimeoutMs },
  );
  if (status === null)
    throw new LvsError(
      'LVS_FAILOVER_UNAVAILABLE',
      'keepalived did not check its configuration within 5 seconds.',
      {
        hint: 'The check is retried. Check whether this host has free CPU time and memory.',
      },
    );
  if (status !== 0)
    throw new LvsError(
      'LVS_FAILOVER_UNAVAILABLE',
      `keepalived refuses its configuration: ${lastLine(stderr + stdout)}`,
      { hint: `This is ${keepalivedVersion(program)}. lvs-operator is tested with 2.2 and 2.3.` },
    );
}

/** @throws LvsError LVS_FAILOVER_UNAVAILABLE */
export function findKeepalived(): string {
  const found = findDaemonProgram('keepalived');
  if (found !== undefined) return found;
  throw new LvsError('LVS_FAILOVER_UNAVAILABLE', 'keepalived is not installed on this host.', {
    hint: 'Install the package keepalived, or remove failover from the director configuration.',
  });
}

/** Returns the version line, such as `Keepalived v2.2.7 (01/16,2022)`. */
export function keepalivedVersion(program: string): string {
  const { stderr, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8', timeout: testTimeoutMs });
  return `${stderr ?? ''}${stdout ?? ''}`.split('\n').find((line) => line !== '') ?? 'an unknown version';
}

/** Whether keepalived is ready for SIGHUP (signal 1), which it blocks and reads through signalfd(2). */
function waitsForSignals(pid: number): boolean {
  const blocked = /^SigBlk:\s+([0-9a-f]+)$/m.exec(readText(`/proc/${pid}/status`) ?? '')?.[1];
  return blocked !== undefined && (BigInt(`0x${blocked}`) & 1n) === 1n;
}

/** Returns the last line that keepalived wrote, without its timestamp. */
function lastLine(text = ''): string {
  return (text.trimEnd().split('\n').at(-1) ?? '').replace(/^.*?\d\d:\d\d:\d\d \d{4}: /, '');
}
