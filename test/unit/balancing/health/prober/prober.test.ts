import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import type {
  ProbeFunction,
  Attempt,
  OutcomeCallback,
} from '../../../../../src/balancing/health/probes/attempt.ts';
import { failed, passed } from '../../../../../src/balancing/health/policy/outcome.ts';
import { Prober, type ProberOptions } from '../../../../../src/balancing/health/prober/prober.ts';
import type { Probe, Target } from '../../../../../src/balancing/health/probe-spec.ts';
import type { CheckState } from '../../../../../src/balancing/health/policy/check-state.ts';
import type {
  ProbeSample,
  ProberDelays,
} from '../../../../../src/balancing/health/prober/worker-protocol.ts';
import { FakeTime } from '../../../lib/kube/fake-time.ts';
import { probe, specOf } from '../checks.ts';

const policy = { successThreshold: 2, failureThreshold: 3 };

/** A prober on a fake clock, with functions as servers. */
class Rig {
  readonly time = new FakeTime();
  readonly started: { readonly atMs: number; readonly target: Target }[] = [];
  readonly checkStates = new Map<number, CheckState>();
  readonly samples: ProbeSample[] = [];
  readonly prober: Prober;
  abandoned = 0;
  /** What a server does with a probe; nothing is silence. */
  answer: (onOutcome: OutcomeCallback, target: Target) => void = (onOutcome) => onOutcome(passed);
  #ordinal = 0;

  constructor(options: Partial<ProberOptions> = {}) {
    const ask: ProbeFunction = (target, _timeoutMs, onOutcome): Attempt => {
      this.started.push({ atMs: this.time.monotonicMs(), target });
      this.answer(onOutcome, target);
      return { abandon: () => (this.abandoned++, failed('ConnectTimeout')) };
    };
    this.prober = new Prober({
      nowMs: () => this.time.monotonicMs(),
      timers: this.time,
      random: () => 0.5,
      prepare: () => ask,
      report: ({ checkStates, samples }) => {
        for (const { counterId, checkState } of checkStates) this.checkStates.set(counterId, checkState);
        this.samples.push(...samples);
      },
      ...options,
    });
  }

  add(probes: readonly Probe[], isUp = true, tenantOf: (index: number) => string = () => ''): void {
    const addedProbes = probes.map((one, index) => ({
      id: index + 1,
      probe: one,
      tenant: tenantOf(index),
      ordinal: this.#ordinal++,
    }));
    const addedCounters = addedProbes.map(({ id }) => ({
      id: 1000 + id,
      probeId: id,
      policy,
      start: { kind: 'kept' as const, isUp },
    }));
    this.prober.update({
      type: 'update',
      addedProbes,
      addedCounters,
      removedProbes: [],
      removedCounters: [],
    });
  }

  remove(id: number): void {
    const nothing = { addedProbes: [], addedCounters: [], removedCounters: [] };
    this.prober.update({ type: 'update', ...nothing, removedProbes: [id] });
  }
}

describe('the prober', () => {
  it('probes a new target at once, and then once an interval', () => {
    const rig = new Rig();
    rig.add([probe('192.0.2.1')]);
    rig.time.advance(20_000);
    const times = rig.started.map(({ atMs }) => atMs);
    assert.ok((times[0] ?? 0) <= 1002);
    for (const [index, at] of times.slice(2).entries())
      assert.ok(Math.abs(at - (times[index + 1] ?? 0) - 2000) <= 2, times.join(' '));
    rig.prober.close();
  });

  it('a server that stops answering is down within thresholds × interval + timeout', () => {
    const rig = new Rig();
    rig.add([probe('192.0.2.1')]);
    rig.time.advance(5000);
    rig.answer = () => {};
    const last = rig.started.at(-1)?.atMs ?? 0;
    rig.time.advance(3 * 2000 + 1000 + 100);
    const checkState = rig.checkStates.get(1001);
    assert.equal(checkState?.isUp, false);
    assert.equal(checkState.reason, 'ConnectTimeout');
    assert.ok(checkState.sinceMs - last <= 7010, `${checkState.sinceMs - last} ms`);
    rig.prober.close();
  });

  for (const timeoutMs of [1000, 2000]) {
    it(`a silent server is probed as often as one that answers (timeout ${timeoutMs} ms)`, () => {
      let random = 7;
      const chance = () => (random = (random * 48_271) % 2_147_483_647) / 2_147_483_647;
      const rig = new Rig({ random: chance });
      rig.answer = () => {};
      const targets = Array.from({ length: 20 }, (_, index) => `192.0.2.${index + 1}`);
      rig.add(targets.map((ip) => probe(ip, specOf({ tcp: {} }), { timeoutMs })));
      rig.time.advance(200_000);
      assert.ok(rig.started.length >= 20 * 99, `${rig.started.length} probes in 100 intervals of 20 targets`);
      rig.prober.close();
    });
  }

  it('repeats a failed probe after the retry delay, but only until the server is down', () => {
    const rig = new Rig();
    rig.answer = (onOutcome) => onOutcome(failed('ConnectionRefused'));
    rig.add([{ ...probe('192.0.2.1'), intervalMs: 60_000, retryDelayMs: 3000 }]);
    rig.time.advance(30_000);
    const [first = 0, ...later] = rig.started.map(({ atMs }) => atMs);
    assert.deepEqual(
      later.map((atMs) => atMs - first),
      [3000, 6000],
    );
    assert.equal(rig.checkStates.get(1001)?.isUp, false);
    rig.prober.close();
  });

  it('lets a probe outlast its interval, starts no second one meanwhile, and misses nothing', () => {
    let missed = -1;
    const rig = new Rig({ report: ({ delays }) => (missed = delays?.missed ?? missed) });
    rig.answer = (onOutcome) => void rig.time.after(7000, () => onOutcome(passed));
    rig.add([{ ...probe('192.0.2.1'), timeoutMs: 10_000 }]);
    rig.time.advance(60_000);
    const gaps = rig.started.slice(1).map(({ atMs }, index) => atMs - (rig.started[index]?.atMs ?? 0));
    assert.ok(gaps.length >= 6 && gaps.every((gap) => gap >= 7000), gaps.join(' '));
    assert.deepEqual([rig.abandoned, missed], [0, 0]);
    rig.prober.close();
  });

  it('a total deadline ends a probe, and nothing is left of it', () => {
    const rig = new Rig();
    rig.answer = () => {};
    rig.add([probe('192.0.2.1')]);
    rig.time.advance(1500);
    assert.deepEqual([rig.started.length, rig.abandoned, rig.prober.inFlight], [1, 1, 0]);
    rig.prober.close();
    assert.deepEqual(rig.time.delaysMs, []);
  });

  it('a stopped process blames no server: its timeouts are void', async () => {
    const rig = new Rig();
    rig.answer = () => {};
    rig.add([probe('192.0.2.1'), probe('192.0.2.2')]);
    rig.time.advance(300);
    rig.time.pause();
    rig.time.advance(60_000);
    await rig.time.resume();
    rig.time.advance(100);
    assert.deepEqual(
      rig.samples.map(({ outcome }) => outcome),
      ['ProberLate', 'ProberLate'],
    );
    assert.equal(rig.checkStates.size, 0);
    rig.prober.close();
  });

  for (const [runsMs, blockedMs] of [
    [500, 1500],
    [300, 2000],
    [50, 400],
  ] as const)
    it(`a thread that is blocked for ${blockedMs} ms after every ${runsMs} ms takes out only silent servers`, async () => {
      const rig = new Rig();
      // The response comes within the timeout, but is read only after the timers that are due.
      const unread: OutcomeCallback[] = [];
      rig.answer = (onOutcome, { ip }) => {
        if (ip !== '192.0.2.1') rig.time.after(800, () => unread.push(onOutcome));
      };
      rig.add([probe('192.0.2.1'), probe('192.0.2.2')]);
      for (let ms = 0; ms < 60_000; ms += runsMs + blockedMs) {
        for (let ranMs = 0; ranMs < runsMs; ranMs += 10) {
          for (const onOutcome of unread.splice(0)) onOutcome(passed);
          rig.time.advance(10);
        }
        rig.time.pause();
        rig.time.advance(blockedMs);
        await rig.time.resume();
      }
      assert.equal(rig.checkStates.get(1001)?.isUp, false);
      assert.equal(rig.checkStates.get(1002), undefined);
      rig.prober.close();
    });

  it('a machine that is busy half of the time still finds silent servers, and fails none that answers late', async () => {
    const rig = new Rig();
    rig.add([probe('192.0.2.1'), probe('192.0.2.2')]);
    // The second one answers within its timeout, as far as we were there to hear it.
    rig.answer = (onOutcome, { ip }) => {
      if (ip !== '192.0.2.1') rig.time.after(1100, () => onOutcome(passed));
    };
    for (let i = 0; i < 300; i++) {
      rig.time.advance(60);
      rig.time.pause();
      rig.time.advance(60);
      await rig.time.resume();
    }
    assert.equal(rig.checkStates.get(1001)?.isUp, false);
    assert.notEqual(rig.checkStates.get(1002)?.isUp, false);
    rig.prober.close();
  });

  it('negative control: without the stop the same silence is a failure', () => {
    const rig = new Rig();
    rig.answer = () => {};
    rig.add([probe('192.0.2.1')]);
    rig.time.advance(9000);
    assert.equal(rig.checkStates.get(1001)?.isUp, false);
    rig.prober.close();
  });

  it('probes beyond the ceiling wait, and none of them fails for it', () => {
    const rig = new Rig({ maxInFlight: 10 });
    const waiting: OutcomeCallback[] = [];
    let most = 0;
    rig.answer = (onOutcome) => {
      most = Math.max(most, waiting.push(onOutcome));
    };
    rig.add(Array.from({ length: 100 }, (_, index) => probe(`192.0.2.${index + 1}`)));
    for (let i = 0; i < 100; i++) {
      rig.time.advance(100);
      for (const onOutcome of waiting.splice(0)) onOutcome(passed);
    }
    assert.equal(most, 10);
    assert.equal(new Set(rig.started.map(({ target }) => target.ip)).size, 100);
    assert.equal(
      [...rig.checkStates.values()].some(({ isUp }) => !isUp),
      false,
    );
    rig.prober.close();
  });

  /** How often a server is asked in a minute, beside 2,000 silent ones that another tenant asks. */
  const countAsked = (tenant: string): number => {
    const rig = new Rig({ maxInFlight: 100 });
    const isSilent = ({ ip }: Target): boolean => ip.startsWith('10.');
    rig.answer = (onOutcome, target) => (isSilent(target) ? undefined : onOutcome(passed));
    const slow = { timeoutMs: 10_000, intervalMs: 10_000 };
    const silent = Array.from({ length: 2000 }, (_, index) =>
      probe(`10.0.${index >> 8}.${index & 255}`, undefined, slow),
    );
    rig.add([...silent, probe('192.0.2.1')], true, (index) => (index < silent.length ? 'noisy' : tenant));
    rig.time.advance(60_000);
    rig.prober.close();
    return rig.started.filter(({ target }) => !isSilent(target)).length;
  };

  it('asks the server of one tenant in time, whatever another tenant asks', () => {
    assert.ok(countAsked('quiet') >= 29, 'every 2 s');
    assert.ok(countAsked('noisy') < 5, 'without parts of its own it waits for the others');
  });

  it('one probe at a time runs for each target', () => {
    const rig = new Rig();
    let open = 0;
    let most = 0;
    rig.answer = (onOutcome) => {
      most = Math.max(most, ++open);
      rig.time.after(300, () => {
        open--;
        onOutcome(passed);
      });
    };
    rig.add([
      probe('192.0.2.1'),
      probe('192.0.2.1', specOf({ tcp: { expect: { text: 'a' } } })),
      probe('192.0.2.1', specOf({ icmp: {} })),
    ]);
    rig.time.advance(10_000);
    assert.equal(most, 1);
    assert.ok(rig.started.length >= 12);
    rig.prober.close();
  });

  it('probes that are due at nearly the same time start together, and answered ones need no timer', () => {
    const time = new FakeTime();
    let timersSet = 0;
    const timers = {
      after: (delayMs: number, callback: () => void) => {
        timersSet++;
        return time.after(delayMs, callback);
      },
    };
    const rig = new Rig({ nowMs: () => time.monotonicMs(), timers });
    let asked = 0;
    rig.answer = (onOutcome) => {
      asked++;
      time.after(0, () => onOutcome(passed));
    };
    rig.add(Array.from({ length: 1000 }, (_, index) => probe(`198.51.${100 + (index >> 8)}.${index & 255}`)));
    time.advance(5000);
    timersSet = 0;
    asked = 0;
    time.advance(10_000);
    rig.prober.close();
    assert.ok(asked >= 4900, `${asked} probes`);
    assert.ok(timersSet <= 4000, `${timersSet} timers for ${asked} probes`);
  });

  it('what is removed is ended and never heard of again; others do not move', () => {
    const rig = new Rig();
    rig.answer = () => {};
    rig.add([probe('192.0.2.1'), probe('192.0.2.2')]);
    rig.time.advance(100);
    rig.remove(1);
    assert.deepEqual([rig.abandoned, rig.prober.inFlight], [1, 1]);
    rig.time.advance(20_000);
    assert.deepEqual([...rig.checkStates.keys()], [1002]);
    assert.equal(rig.started.filter(({ target }) => target.ip === '192.0.2.1').length, 1);
    rig.prober.close();
  });

  it('never probes a forbidden address, and counts that as no failure', () => {
    const rig = new Rig();
    rig.add(['127.0.0.1', '169.254.169.254', '::1'].map((ip) => probe(ip)));
    rig.time.advance(20_000);
    assert.equal(rig.started.length, 0);
    assert.equal(rig.checkStates.size, 0);
    assert.ok(rig.samples.every(({ outcome }) => outcome === 'TargetForbidden'));
    rig.prober.close();
  });

  it('tells verdicts soon and together, and samples twice a second', () => {
    const reports: number[] = [];
    const verdictsAt: number[] = [];
    const time = new FakeTime();
    const prober = new Prober({
      nowMs: () => time.monotonicMs(),
      timers: time,
      random: () => 0.5,
      prepare: () => (_target, _timeoutMs, onOutcome) => {
        onOutcome(failed('ConnectionRefused'));
        return { abandon: () => failed('ConnectTimeout') };
      },
      report: ({ checkStates }) => {
        reports.push(time.monotonicMs());
        if (checkStates.length > 0) verdictsAt.push(checkStates.length);
      },
    });
    const addedProbes = Array.from({ length: 100 }, (_, index) => ({
      id: index + 1,
      ordinal: index,
      probe: { ...probe('192.0.2.1'), target: { ip: parseIpAddress('192.0.2.1'), port: index + 1 } },
    }));
    const addedCounters = addedProbes.map(({ id }) => ({
      id,
      probeId: id,
      policy: { successThreshold: 1, failureThreshold: 1 },
      start: { kind: 'kept' as const, isUp: true },
    }));
    prober.update({ type: 'update', addedProbes, addedCounters, removedProbes: [], removedCounters: [] });
    time.advance(60_000);
    assert.equal(
      verdictsAt.reduce((a, b) => a + b, 0),
      100,
    );
    assert.ok(verdictsAt.length <= 8, `${verdictsAt.length} reports of verdicts`);
    assert.ok(reports.length <= 130, `${reports.length} reports`);
    prober.close();
  });

  it('tells how late probes were, and which turns were left out', () => {
    let told: ProberDelays | undefined;
    const rig = new Rig({ report: ({ delays }) => (told = delays ?? told) });
    rig.add([probe('192.0.2.1'), probe('192.0.2.2')]);
    rig.time.advance(20_000);
    assert.ok(told !== undefined && told.missed === 0 && told.delayMs < 40, JSON.stringify(told));
    rig.time.pause();
    rig.time.advance(11_000);
    void rig.time.resume();
    rig.time.advance(3000);
    assert.ok(told.missed >= 8 && told.missed <= 12, `${told.missed} of 2 × 5 turns`);
    rig.prober.close();
  });

  it('a thousand targets that come and go leave no timer behind', () => {
    const rig = new Rig();
    rig.answer = () => {};
    rig.add(Array.from({ length: 1000 }, (_, index) => probe(`198.51.${100 + (index >> 8)}.${index & 255}`)));
    rig.time.advance(700);
    for (let id = 1; id <= 1000; id++) rig.remove(id);
    assert.equal(rig.prober.inFlight, 0);
    rig.time.advance(10_000);
    assert.deepEqual(rig.time.delaysMs, []);
  });
});
