import { errno } from '#netlink';
import type { ProbeFunction, Attempt, ProbeEnvironment, OutcomeCallback } from '../attempt.ts';
import type { EchoId } from './icmp-codec.ts';
import { failed, passed, type ProbeOutcome } from '../../policy/outcome.ts';
import type { ProbeSpecOf, Target } from '../../probe-spec.ts';
import { outcomeOfErrno } from '../stream-attempt.ts';

/** When to repeat the ping, as fractions of the timeout. */
const retransmitFractions = [0.3, 0.6];

export function prepareIcmp(_: ProbeSpecOf<'icmp'>, environment: ProbeEnvironment): ProbeFunction {
  return (target, timeoutMs, onOutcome) => new EchoAttempt(environment, target, timeoutMs, onOutcome);
}

class EchoAttempt implements Attempt {
  readonly #environment: ProbeEnvironment;
  readonly #target: Target;
  readonly #onOutcome: OutcomeCallback;
  readonly #echo: EchoId;
  readonly #cancels: (() => void)[] = [];
  #isOver = false;

  // oxlint-disable-next-line max-params -- the arguments of a ProbeFunction and the environment
  constructor(environment: ProbeEnvironment, target: Target, timeoutMs: number, onOutcome: OutcomeCallback) {
    this.#environment = environment;
    this.#target = target;
    this.#onOutcome = onOutcome;
    const random16Bits = () => Math.floor(environment.random() * 0x1_0000);
    this.#echo = { id: random16Bits(), sequence: random16Bits() };
    this.#cancels.push(environment.echoSockets.wait(target.ip, this.#echo, () => this.#finish(passed)));
    this.#send();
    if (this.#isOver) return;
    for (const fraction of retransmitFractions)
      this.#cancels.push(environment.timers.after(timeoutMs * fraction, () => this.#send()));
  }

  abandon(): ProbeOutcome {
    this.#end();
    return failed('AnswerTimeout');
  }

  #send(): void {
    const error = this.#environment.echoSockets.send(this.#target.ip, this.#echo);
    if (error === 0) return;
    const isNoRoute = error === errno.ENETUNREACH || error === errno.ENETDOWN;
    const isUnreachable = error === errno.EHOSTUNREACH;
    this.#finish(
      isNoRoute ? failed('NoRoute') : isUnreachable ? failed('HostUnreachable') : outcomeOfErrno(error),
    );
  }

  #finish(outcome: ProbeOutcome): void {
    if (this.#isOver) return;
    this.#end();
    this.#onOutcome(outcome);
  }

  #end(): void {
    this.#isOver = true;
    for (const cancel of this.#cancels) cancel();
  }
}
