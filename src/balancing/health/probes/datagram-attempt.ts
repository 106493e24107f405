import { createSocket, type Socket } from 'node:dgram';
import { ipFamily } from '#base';
import type { Attempt, ProbeEnvironment, OutcomeCallback } from './attempt.ts';
import { openIcmpErrorSocket, openMarkedSocket } from './marked-socket.ts';
import { outcomeOfError } from './network-error.ts';
import { failed, passed, type ProbeOutcome } from '../policy/outcome.ts';
import type { Target } from '../probe-spec.ts';
import { outcomeOfErrno } from './stream-attempt.ts';

export interface DatagramOptions {
  readonly target: Target;
  readonly timeoutMs: number;
  readonly environment: ProbeEnvironment;
  readonly onOutcome: OutcomeCallback;
  readonly payload: Uint8Array;
  /** Returns the outcome for a response, or undefined to keep waiting because it belongs to another request. */
  readonly evaluate: (response: Uint8Array) => ProbeOutcome | undefined;
  /** Whether the probe passes if there is neither a response nor an ICMP error. */
  readonly passesInSilence?: boolean;
}

/** When to retransmit in case a datagram was lost, as fractions of the timeout. */
const retransmitFractions = [0.3, 0.6];

/**
 * Sends one datagram and waits for the response. The socket is connected, so that it receives only responses from this
 * server, and the kernel reports a closed port (ICMP port unreachable).
 */
export class DatagramAttempt implements Attempt {
  readonly #options: DatagramOptions;
  readonly #cancels: (() => void)[] = [];
  #socket: Socket | undefined;
  #isOver = false;

  constructor(options: DatagramOptions) {
    this.#options = options;
    const { target, environment } = options;
    const socket = createSocket(ipFamily(target.ip) === 'IPv4' ? 'udp4' : 'udp6');
    this.#socket = socket;
    socket.on('error', (error) => this.#finish(outcomeOfError(error)));
    socket.on('message', (response) => {
      const outcome = options.evaluate(response);
      if (outcome !== undefined) this.#finish(outcome);
    });
    // A probe with a `route` goes through IPVS, by a firewall mark that selects this server alone.
    const fd =
      target.route !== undefined
        ? openMarkedSocket(environment.libc(), 'datagram', target.route)
        : options.passesInSilence === true
          ? openIcmpErrorSocket(environment.libc(), ipFamily(target.ip))
          : undefined;
    if (fd === undefined) this.#connect(socket);
    else if (fd < 0) this.#finish(outcomeOfErrno(-fd));
    else socket.bind({ fd }, () => this.#connect(socket));
  }

  /** Ends the attempt when its timeout has passed, and returns the outcome for that. */
  abandon(): ProbeOutcome {
    this.#end();
    return this.#options.passesInSilence === true ? passed : failed('AnswerTimeout');
  }

  #connect(socket: Socket): void {
    if (this.#isOver) return;
    const { target, timeoutMs, environment } = this.#options;
    socket.connect(target.port, target.ip, (error?: Error) => {
      // With a callback, Node.js emits no error event.
      if (error !== undefined) return this.#finish(outcomeOfError(error));
      this.#send();
      for (const fraction of retransmitFractions)
        this.#cancels.push(environment.timers.after(timeoutMs * fraction, () => this.#send()));
    });
  }

  #send(): void {
    if (this.#isOver) return;
    this.#socket?.send(this.#options.payload, (error) => {
      if (error !== null) this.#finish(outcomeOfError(error));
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
    for (const cancel of this.#cancels) cancel();
    const socket = this.#socket;
    this.#socket = undefined;
    if (socket === undefined) return;
    socket.removeAllListeners();
    socket.on('error', () => {});
    socket.close();
  }
}
