import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, describe, it } from 'node:test';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { parseIpAddress, type Logger } from '#base';
import { Checker, type CheckerOptions } from '../../../../../src/balancing/health/prober/checker.ts';
import { passed } from '../../../../../src/balancing/health/policy/outcome.ts';
import { sharedNowMs } from '../../../../../src/balancing/health/prober/shared-clock.ts';
import { firstCheckState, nextCheckState } from '../../../../../src/balancing/health/policy/check-state.ts';
import {
  startProbeWorker,
  type WorkerEvents,
} from '../../../../../src/balancing/health/prober/worker-thread.ts';
import type { ProberCommand } from '../../../../../src/balancing/health/prober/worker-protocol.ts';
import { buildProduct } from '../../../../../tools/build.ts';
import { FakeTime } from '../../../lib/kube/fake-time.ts';
import { until } from '../../../../support/until.ts';
import { check, probe, specOf } from '../checks.ts';
import { serve } from '../servers.ts';
import { realTimers } from '../timers.ts';

const quiet: Logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => quiet };

/** Connections that the kernel has completed for a listener: the receive queue of its line in /proc/net/tcp. */
function countUnaccepted(port: number): number {
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  const line = new RegExp(`:${hex} 0+:0000 0A \\w+:(\\w+)`);
  return Number.parseInt(line.exec(readFileSync('/proc/net/tcp', 'utf8'))?.[1] ?? '0', 16);
}

function loopbackCheck(id: string, port: number, intervalMs = 200) {
  const target = { ip: parseIpAddress('127.0.0.1'), port };
  return check(id, {
    probe: { target, spec: specOf({ tcp: { expect: { text: 'ok' } } }), intervalMs, timeoutMs: 150 },
  });
}

describe('a checker with a prober on its own thread', () => {
  const options: CheckerOptions = {
    nowMs: sharedNowMs,
    timers: realTimers,
    logger: quiet,
    startWorker: startProbeWorker,
    onCheckStatesChanged: () => {},
    allowLoopback: true,
  };

  it('sees a server come, stop and come back', async () => {
    let isServing = true;
    const server = await serve((socket) => isServing && socket.write('ok'));
    const checker = new Checker(options);
    checker.setChecks([loopbackCheck('a', server.port)]);
    assert.equal(checker.stateOf('a')?.isUp, false);
    await until('up', () => checker.stateOf('a')?.isUp === true);
    isServing = false;
    await until('down', () => checker.stateOf('a')?.isUp === false);
    await until('down for its silence', () => checker.stateOf('a')?.reason === 'AnswerTimeout');
    isServing = true;
    await until('up again', () => checker.stateOf('a')?.isUp === true);
    await until('a sample', () => checker.recordOf('a')?.outcome !== undefined);
    await until('no probe is overdue', () => checker.proberHealth().overdue === 0);
    await checker.close();
    await server.stop();
  });

  it('a pause of the main thread fails no server', async () => {
    const server = await serve((socket) => socket.write('ok'));
    // The server pauses with this thread; so it is one that the kernel answers for: to connect is enough.
    const target = { ip: parseIpAddress('127.0.0.1'), port: server.port };
    const checker = new Checker(options);
    checker.setChecks([
      check('a', { probe: { target, spec: specOf({ tcp: {} }), intervalMs: 100, timeoutMs: 80 } }),
    ]);
    await until('up', () => checker.stateOf('a')?.isUp === true);
    const since = checker.stateOf('a')?.sinceMs;
    await until('totals', () => checker.totals().length > 0);
    const before = checker.totals()[0]?.outcomes['passed'] ?? 0;
    const endMs = sharedNowMs() + 120_000;
    while (countUnaccepted(server.port) < 20) assert.ok(sharedNowMs() < endMs, 'probes go on meanwhile');
    await until('they are counted', () => (checker.totals()[0]?.outcomes['passed'] ?? 0) >= before + 10);
    assert.equal(checker.stateOf('a')?.sinceMs, since);
    await until('no probe is overdue', () => checker.proberHealth().overdue === 0);
    await checker.close();
    await server.stop();
  });

  it('without checks there is no thread, and after the last one no probe is sent', async () => {
    let starts = 0;
    const checker = new Checker({
      ...options,
      startWorker: (settings, events) => (starts++, startProbeWorker(settings, events)),
    });
    checker.setChecks([]);
    assert.equal(starts, 0);
    const server = await serve((socket) => socket.write('ok'));
    checker.setChecks([loopbackCheck('a', server.port)]);
    await until('a probe', () => server.connections > 0);
    checker.setChecks([]);
    assert.equal(checker.stateOf('a'), undefined);
    // The thread hears of it when it is its turn.
    let last = { connections: 0, atMs: 0 };
    await until('three intervals without a probe', () => {
      const { connections } = server;
      if (connections !== last.connections) last = { connections, atMs: sharedNowMs() };
      return sharedNowMs() - last.atMs > 700;
    });
    await checker.close();
    await server.stop();
  });
});

describe('a checker whose thread fails', () => {
  function rig() {
    const time = new FakeTime();
    const orders: ProberCommand[][] = [];
    const events: WorkerEvents[] = [];
    let terminated = 0;
    const checker = new Checker({
      nowMs: () => time.monotonicMs(),
      timers: time,
      logger: quiet,
      onCheckStatesChanged: () => {},
      startWorker: (_settings, workerEvents) => {
        const mine: ProberCommand[] = [];
        orders.push(mine);
        events.push(workerEvents);
        return {
          post: (order) => mine.push(order),
          terminate: async () => {
            terminated++;
          },
        };
      },
    });
    return { time, orders, events, checker, terminated: () => terminated };
  }
  const up = nextCheckState(
    firstCheckState({ kind: 'new', initialState: 'Down' }, 5),
    passed,
    { successThreshold: 1, failureThreshold: 3 },
    5,
  );

  it('starts another one, which goes on from the verdicts', () => {
    const { time, orders, events, checker } = rig();
    checker.setChecks([check('a'), check('b', { probe: probe('192.0.2.2') })]);
    const first = orders[0]?.[0];
    assert.ok(first?.type === 'update');
    const counterId = first.addedCounters[0]?.id ?? 0;
    events[0]?.onReport({ checkStates: [{ counterId, checkState: up }], samples: [], totals: undefined });
    events[0]?.onExit(new Error('out of memory'));
    assert.equal(checker.stateOf('a')?.isUp, true);
    time.advance(1000);
    const second = orders[1]?.[0];
    assert.ok(second?.type === 'update');
    assert.equal(second.addedProbes.length, 2);
    assert.deepEqual(
      second.addedCounters.map(({ start }) => start),
      [
        { kind: 'kept', isUp: true, reason: undefined, sinceMs: 5 },
        { kind: 'new', initialState: 'Down' },
      ],
    );
    assert.equal(checker.proberHealth().restarts, 1);
  });

  it('keeps the time of the last probe and the certificate over restarts of the thread and failed probes', () => {
    const { time, orders, events, checker } = rig();
    checker.setChecks([check('a')]);
    assert.deepEqual(checker.recordOf('a'), {
      ageMs: 0,
      outcome: undefined,
      latencyMs: undefined,
      certificateEndsMs: undefined,
    });
    const first = orders[0]?.[0];
    const probeId = (first?.type === 'update' && first.addedProbes[0]?.id) || 0;
    const tell = (atMs: number, outcome: string, certificateEndsMs?: number): void =>
      events.at(-1)?.onReport({
        checkStates: [],
        samples: [{ probeId, atMs, latencyMs: 1, outcome, certificateEndsMs }],
        totals: [],
        delays: { delayMs: 5, missed: 1, blockedMs: 2 },
      });
    tell(time.monotonicMs(), 'passed', 777);
    tell(time.monotonicMs(), 'CertificateExpired');
    time.advance(4000);
    events[0]?.onExit(undefined);
    time.advance(1000);
    const record = { ageMs: 5000, outcome: 'CertificateExpired', latencyMs: 1, certificateEndsMs: 777 };
    assert.deepEqual(checker.recordOf('a'), record);
    assert.equal(checker.proberHealth().oldestAgeMs, 5000);
    tell(time.monotonicMs(), 'passed');
    assert.deepEqual(checker.proberHealth().delays, { delayMs: 10, missed: 2, blockedMs: 4 });
    assert.equal(checker.recordOf('b'), undefined);
  });

  it('waits longer each time it fails', () => {
    const { time, orders, events, checker } = rig();
    checker.setChecks([check('a')]);
    for (const waitMs of [1000, 2000, 4000, 8000]) {
      const count = orders.length;
      events.at(-1)?.onExit(undefined);
      time.advance(waitMs - 1);
      assert.equal(orders.length, count);
      time.advance(1);
      assert.equal(orders.length, count + 1);
    }
  });

  it('a thread that hangs is seen, and replaced', () => {
    const { time, orders, checker, terminated } = rig();
    checker.setChecks([check('a')]);
    time.advance(13_000);
    assert.deepEqual([checker.proberHealth().overdue, terminated()], [1, 0]);
    time.advance(10_000);
    assert.equal(terminated(), 1);
    assert.equal(orders.length, 2);
  });

  it('changes are sent as changes, and the same checks as nothing', () => {
    const { orders, checker } = rig();
    const a = check('a');
    checker.setChecks([a]);
    checker.setChecks([a]);
    checker.setChecks([a, check('b', { probe: probe('192.0.2.2') })]);
    assert.equal(orders[0]?.length, 2);
    const change = orders[0]?.[1];
    assert.ok(change?.type === 'update');
    assert.deepEqual([change.addedProbes.length, change.removedProbes.length], [1, 0]);
  });
});

describe('the bundle', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-health-'));
  after(() => rmSync(folder, { recursive: true }));

  it('starts the prober from its own file', async () => {
    const outfile = path.join(folder, 'program.mjs');
    await buildProduct({ entry: 'test/unit/balancing/health/bundle-program.ts', outfile });
    const { stdout } = await promisify(execFile)(process.execPath, [outfile], { timeout: 120_000 });
    assert.equal(stdout, 'up\n');
    assert.doesNotMatch(readFileSync(outfile, 'utf8'), /node_modules\/zod/, 'its thread needs no schemas');
  });
});
