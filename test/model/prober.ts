/** Stands in for the prober's thread. Thresholds and the sharing of probes are the product's. */
import { Checker } from '#health';
import { firstCheckState } from '#health/pure';
import { nextCheckState } from '../../src/balancing/health/policy/check-state.ts';
import { clock } from './clock.ts';
import type { Condition } from './world.ts';

const outcomes = {
  Up: { kind: 'passed' },
  Refusing: { kind: 'failed', reason: 'ConnectionRefused' },
  Closed: { kind: 'failed', reason: 'ConnectionRefused' },
  Declining: { kind: 'failed', reason: 'StatusUnexpected', status: '503' },
  Silent: { kind: 'failed', reason: 'ConnectTimeout' },
};

export class ModelProber {
  readonly checker: Checker;
  readonly #ask: (ip: string) => Condition;
  readonly #probes = new Map<number, { probe: object; startMs: number }>();
  readonly #counters = new Map<number, { probeId: number; policy: object; state: object }>();
  #report: (report: object) => void = () => {};

  constructor(ask: (ip: string) => Condition, options: { logger: object; onCheckStatesChanged: () => void }) {
    this.#ask = ask;
    const startWorker = (_settings, { onReport }) => {
      this.#report = onReport;
      return { post: (command) => this.#update(command) };
    };
    this.checker = new Checker({
      ...options,
      timers: { after: () => () => {} },
      nowMs: clock.wallMs,
      startWorker,
    });
  }

  #update({ addedProbes, removedProbes, addedCounters, removedCounters }): void {
    for (const id of removedProbes) this.#probes.delete(id);
    for (const id of removedCounters) this.#counters.delete(id);
    for (const { id, probe } of addedProbes) this.#probes.set(id, { probe, startMs: clock.nowMs });
    for (const { id, probeId, policy, start: beginning } of addedCounters)
      this.#counters.set(id, { probeId, policy, state: firstCheckState(beginning, clock.nowMs) });
    if (addedProbes.length > 0) clock.after(5, () => this.tick());
  }

  /** Reports the probes that have ended by now. */
  tick(): void {
    const [checkStates, samples] = [[], []];
    for (const [probeId, running] of this.#probes) {
      const { target, intervalMs, timeoutMs } = running.probe;
      const condition = this.#ask(target.ip);
      const endsAfterMs = condition === 'Silent' ? timeoutMs : 0;
      for (; running.startMs + endsAfterMs <= clock.nowMs; running.startMs += intervalMs)
        for (const [counterId, counter] of this.#counters) {
          if (counter.probeId !== probeId) continue;
          const checkState = nextCheckState(counter.state, outcomes[condition], counter.policy, clock.nowMs);
          if (checkState !== counter.state) checkStates.push({ counterId, checkState });
          counter.state = checkState;
        }
      samples.push({ probeId, atMs: clock.nowMs });
    }
    this.#report({ checkStates, samples });
  }
}
