import { Socket } from 'node:net';
import { errno } from '#netlink';
import type { Attempt, ProbeEnvironment, OutcomeCallback } from './attempt.ts';
import { openMarkedSocket } from './marked-socket.ts';
import { outcomeOfError } from './network-error.ts';
import { failed, voidOutcome, type FailureReason, type ProbeOutcome } from '../policy/outcome.ts';
import type { Target } from '../probe-spec.ts';

/** A connection to the server, as a probe uses it. */
export interface ProbeConnection {
  readonly socket: Socket;
  /** Finishes the probe. Later calls are ignored. */
  readonly finish: (outcome: ProbeOutcome) => void;
  /** Adds something to free when the probe ends. The socket is closed in any case. */
  readonly onEnd: (release: () => void) => void;
  /** Closes the connection while its response is still being evaluated. A later timeout does not count as a failure. */
  readonly hangUp: () => void;
  readonly isOver: () => boolean;
}

export interface StreamOptions {
  readonly target: Target;
  readonly timeoutMs: number;
  readonly environment: ProbeEnvironment;
  readonly onOutcome: OutcomeCallback;
  /** Whether to close with a FIN. @default by a reset, which leaves no TIME_WAIT */
  readonly closesWithFin?: boolean;
  /** Called once, when a connection is established. */
  readonly onConnect: (connection: ProbeConnection) => void;
}

/**
 * When to open a second connection in parallel, as a fraction of the timeout. Linux retransmits a lost SYN only after a
 * second, which is the whole default timeout, so every lost packet would otherwise fail a probe.
 */
const secondTryFraction = 0.4;

/** One probe over TCP. At its end every socket is closed. */
export class StreamAttempt implements Attempt {
  readonly #options: StreamOptions;
  /** There are at most two, because of the second connection attempt. */
  readonly #sockets = new Set<Socket>();
  readonly #releases: (() => void)[] = [];
  #cancelSecondTry: () => void = () => {};
  /** The reason with which the probe fails if it times out now. */
  #timeoutReason: FailureReason = 'ConnectTimeout';
  #hasResponse = false;
  #isOver = false;

  constructor(options: StreamOptions) {
    this.#options = options;
    this.#connect();
    if (!this.#isOver) {
      const { environment, timeoutMs } = options;
      this.#cancelSecondTry = environment.timers.after(timeoutMs * secondTryFraction, () => this.#connect());
    }
  }

  abandon(): ProbeOutcome {
    this.#end();
    // If the response has arrived, only its evaluation was too slow, which is no fault of the server. The probe is then
    // void, and does not count.
    return this.#hasResponse ? voidOutcome('ProberLate') : failed(this.#timeoutReason);
  }

  #connect(): void {
    const { target, environment } = this.#options;
    const socket = openSocket(target, environment);
    if ('kind' in socket) return this.#finish(socket);
    this.#sockets.add(socket);
    socket.on('error', (error) => this.#finish(outcomeOfError(error)));
    socket.once('connect', () => this.#onConnect(socket));
    // A probe that treats the end of the connection as its response has already finished by now.
    socket.once('close', () => this.#finish(failed('ClosedEarly')));
    socket.connect({ host: target.ip, port: target.port, autoSelectFamily: false });
  }

  #onConnect(socket: Socket): void {
    if (this.#isOver) return;
    this.#cancelSecondTry();
    for (const other of this.#sockets) if (other !== socket) this.#close(other);
    this.#timeoutReason = 'AnswerTimeout';
    this.#options.onConnect({
      socket,
      finish: (outcome) => this.#finish(outcome),
      hangUp: () => {
        this.#hasResponse = true;
        this.#free();
      },
      isOver: () => this.#isOver,
      onEnd: (release) => this.#releases.push(release),
    });
  }

  #finish(outcome: ProbeOutcome): void {
    if (this.#isOver) return;
    this.#end();
    this.#options.onOutcome(outcome);
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#free();
  }

  #free(): void {
    this.#cancelSecondTry();
    for (const socket of this.#sockets) this.#close(socket);
    for (const release of this.#releases.splice(0)) release();
  }

  #close(socket: Socket): void {
    this.#sockets.delete(socket);
    socket.removeAllListeners();
    // A socket may report an error while it is being closed.
    socket.on('error', () => {});
    // During a connect, resetAndDestroy() would wait for the connection.
    if (socket.connecting) socket.destroy();
    else if (this.#options.closesWithFin === true && !socket.destroyed)
      this.#options.environment.closer.close(socket);
    else socket.resetAndDestroy();
  }
}

function openSocket({ route }: Target, environment: ProbeEnvironment): Socket | ProbeOutcome {
  if (route === undefined) return new Socket();
  const fd = openMarkedSocket(environment.libc(), 'stream', route);
  if (fd < 0) return outcomeOfErrno(-fd);
  // Without manualStart, Node reads at once and fails, because the socket is not connected yet.
  const options = { fd, readable: true, writable: true, manualStart: true };
  return new Socket(options);
}

/**
 * Returns the outcome of a probe whose socket could not be opened. The cause is on this host, so the probe is void and
 * does not count: an address or a permission is missing, or the host has no resources left.
 */
export function outcomeOfErrno(value: number): ProbeOutcome {
  const isMisconfigured = value === errno.EPERM || value === errno.EACCES || value === errno.EADDRNOTAVAIL;
  return voidOutcome(isMisconfigured ? 'Misconfigured' : 'LocalResources');
}
