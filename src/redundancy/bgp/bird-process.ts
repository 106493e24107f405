import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { DirectorConfiguration } from '#api';
import { LvsError, type Clock } from '#base';
import { Daemon, errnoOf, findDaemonProgram, readText, writeFileAtomically } from '#runtime';
import { findReplyEnd, findReplyError } from './bird-replies.ts';

/** The folder in the state directory for the log of a BIRD that the director has started. */
export const bgpFolder = 'bgp';

/** The minimum interval between starts of a BIRD that exits at once. */
const restartMs = 5000;
const replyTimeoutMs = 5000;
/** BIRD counts as hung after this many commands in a row without a reply. */
const maxTimeouts = 3;
const maxLogBytes = 1024 * 1024;

/** Manages the BIRD process. Like the IPVS table, it outlives the director, and the next director adopts it. */
export class BirdProcess {
  readonly #daemon: Daemon;
  readonly #folder: string;
  readonly #file: string;
  readonly #socket: string;
  readonly #clock: Clock;
  /** `Start`: the director starts BIRD. `Wait`: BIRD runs in a container of its own. */
  readonly #mode: DirectorConfiguration['bird'];
  #writtenConfiguration: string | undefined;
  #isLoaded = false;
  #startedMs = Number.NEGATIVE_INFINITY;
  #timeoutsInRow = 0;
  #version: { readonly program: string; readonly text: string | undefined } | undefined;
  /** The last log line of a BIRD that has exited. */
  #lastLogLine = '';

  constructor(stateDirectory: string, clock: Clock, mode: DirectorConfiguration['bird']) {
    // These files are not in `bgpFolder`, because BIRD's container starts before that folder is created.
    this.#file = join(stateDirectory, 'bird.conf');
    this.#socket = join(stateDirectory, 'bird.ctl');
    this.#folder = join(stateDirectory, bgpFolder);
    this.#daemon = new Daemon('bird', {
      pidFile: join(stateDirectory, 'bird.pid'),
      logFile: join(this.#folder, 'bird.log'),
      errorCode: 'LVS_BGP_UNAVAILABLE',
    });
    this.#clock = clock;
    this.#mode = mode;
    this.#writtenConfiguration = readText(this.#file);
  }

  /** The configuration on disk, or undefined if there is none. */
  get configuration(): string | undefined {
    return this.#writtenConfiguration;
  }

  /** The version of the BIRD that runs, which may be older than the program on disk, or else of that program. */
  get version(): string | undefined {
    const { pid } = this.#daemon;
    // BIRD's own container has the same image, so the local program has the same version. Running /proc/PID/exe would
    // let that container choose what is executed here.
    const program =
      pid === undefined || this.#mode === 'Wait' ? findDaemonProgram('bird') : `/proc/${pid}/exe`;
    if (program === undefined) return undefined;
    if (this.#version?.program !== program) this.#version = { program, text: readBirdVersion(program) };
    return this.#version.text;
  }

  /**
   * Makes BIRD run with this configuration. Sessions whose settings are unchanged stay up. Call it every second.
   * @throws LvsError LVS_BGP_UNAVAILABLE
   */
  async ensure(configuration: string): Promise<void> {
    try {
      if (configuration !== this.#writtenConfiguration) {
        writeFileAtomically(this.#file, configuration);
        [this.#writtenConfiguration, this.#isLoaded] = [configuration, false];
      }
      if (this.#mode === 'Start') this.#keepRunning();
    } catch (error) {
      if (error instanceof LvsError) throw error;
      throw unavailable(
        `The files of BIRD cannot be written (${errnoOf(error)}).`,
        'Check whether the disk is full or read-only.',
      );
    }
    if (this.#isLoaded) return;
    await this.sendCommand('configure');
    this.#isLoaded = true;
  }

  /** Ends all sessions. BIRD in its own container idles until it gets a configuration again. */
  async stop(): Promise<void> {
    rmSync(this.#file, { force: true });
    // If the stop fails, the empty text makes `ensure` write the file again, while `configuration` stays defined.
    this.#writtenConfiguration &&= '';
    const { pid } = this.#daemon;
    if (this.#mode === 'Start') this.#daemon.signal(pid, 'SIGTERM');
    // A BIRD that does not run has no sessions, and reads the files when it starts.
    else await this.sendCommand('configure').catch(() => this.#daemon.signal(pid, 'SIGHUP'));
    this.#writtenConfiguration = undefined;
  }

  /** Sends one command. @throws LvsError LVS_BGP_UNAVAILABLE */
  async sendCommand(command: string): Promise<string> {
    const reply = await exchange(this.#socket, command).catch((error: unknown) => {
      throw this.#handleSocketError(errnoOf(error));
    });
    this.#timeoutsInRow = 0;
    const replyError = findReplyError(reply);
    if (replyError === undefined) return reply;
    throw unavailable(
      `BIRD refuses "${command}": ${replyError}.`,
      'lvs-operator needs BIRD 2 (from 2.0.10) or 3.',
    );
  }

  /** Turns the errno of the control socket into an error for the user, and kills a BIRD that hangs. */
  #handleSocketError(code: string): LvsError {
    if (code !== 'ETIMEDOUT')
      return this.#mode === 'Wait'
        ? unavailable('BIRD does not run.', 'The log of its container shows why.')
        : unavailable(`BIRD does not run (${code}). ${this.#lastLogLine}`.trimEnd(), 'It is started again.');
    if (++this.#timeoutsInRow >= maxTimeouts) {
      this.#daemon.signal(this.#daemon.pid, 'SIGKILL');
      this.#timeoutsInRow = 0;
    }
    return unavailable('BIRD does not respond.', 'It is restarted if that lasts for 15 seconds.');
  }

  #keepRunning(): void {
    const { logFile, pidFile, pid } = this.#daemon;
    if ((statSync(logFile, { throwIfNoEntry: false })?.size ?? 0) > maxLogBytes) truncateSync(logFile);
    if (pid !== undefined || this.#clock.monotonicMs() - this.#startedMs < restartMs) return;
    const program = findDaemonProgram('bird');
    if (program === undefined)
      throw unavailable('BIRD is not installed on this host.', 'Install the package bird2.');
    mkdirSync(this.#folder, { recursive: true, mode: 0o700 });
    this.#lastLogLine = this.#daemon.readLog().at(-1) ?? '';
    this.#startedMs = this.#clock.monotonicMs();
    this.#daemon.start(program, ['-f', '-c', this.#file, '-s', this.#socket, '-P', pidFile]);
  }
}

/** @returns a version such as `2.0.12` */
export function readBirdVersion(program: string): string | undefined {
  const { stderr, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8', timeout: replyTimeoutMs });
  return /BIRD version v?(\d+(?:\.\d+)+)/.exec(`${stderr ?? ''}${stdout ?? ''}`)?.[1];
}

function unavailable(message: string, hint: string): LvsError {
  return new LvsError('LVS_BGP_UNAVAILABLE', message, { hint });
}

/** Connects, skips BIRD's greeting, and returns the reply to the command. */
function exchange(path: string, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(path).setEncoding('utf8');
    const fail = (code: string) => socket.destroy(Object.assign(new Error(code), { code }));
    let [text, isGreeted] = ['', false];
    socket.on('error', reject).on('end', () => fail('ECONNRESET'));
    socket.setTimeout(replyTimeoutMs, () => fail('ETIMEDOUT'));
    socket.on('data', (chunk: string) => {
      text += chunk;
      if (findReplyEnd(text) === undefined) return;
      if (isGreeted) {
        resolve(text);
        socket.destroy();
      } else {
        [text, isGreeted] = ['', true];
        socket.write(`${command}\n`);
      }
    });
  });
}
