import { Worker, isMainThread, parentPort, workerData } from 'node:worker_threads';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import type { Timers } from '#base';
import { loadLibc } from '#netlink';
import { readConntrack, type Script } from '#runtime';
import { EchoSockets } from '../probes/icmp/echo-sockets.ts';
import type { ProbeFunction } from '../probes/attempt.ts';
import { prepareProbe } from '../probes/prepare-probe.ts';
import type { ProbeSpec } from '../probe-spec.ts';
import { ConntrackDropDetector } from './drop-watch.ts';
import { Prober } from './prober.ts';
import { sharedNowMs } from './shared-clock.ts';
import type { ProberCommand, ProberReport } from './worker-protocol.ts';
import { GracefulCloser } from '../probes/graceful-closer.ts';

/**
 * The prober thread. The main thread starts the worker from this same file, which in a release is the whole bundle. The
 * worker recognises from its data that it is the prober. A program that imports `health` must therefore do nothing else
 * off the main thread.
 */

/**
 * The data with which the worker starts. `mark` distinguishes the prober from other workers that start from the same
 * file.
 */
interface ProberData {
  readonly mark: typeof proberMarker;
  readonly settings: WorkerSettings;
}

const proberMarker = 'lvs-operator prober';

export interface WorkerSettings {
  /** @default the prober's `defaultMaxInFlight` */
  readonly maxInFlight?: number | undefined;
  /** The programs that checks may run. @default none */
  readonly scripts?: readonly Script[] | undefined;
  /** For tests. */
  readonly allowLoopback?: boolean | undefined;
}

/** A prober on another thread. */
export interface ProbeWorker {
  post(command: ProberCommand): void;
  /** Terminates the thread, even if it hangs. */
  terminate(): Promise<void>;
}

export interface WorkerEvents {
  readonly onReport: (report: ProberReport) => void;
  /** Called once if the thread exits without `terminate`. */
  readonly onExit: (error: Error | undefined) => void;
}

/** This is more memory than 10,000 targets need. With a limit, a leak terminates the thread and not the process. */
const memoryLimits = { maxOldGenerationSizeMb: 256 };

const closeTimeoutMs = 1000;

export function startProbeWorker(settings: WorkerSettings, { onReport, onExit }: WorkerEvents): ProbeWorker {
  const data: ProberData = { mark: proberMarker, settings };
  // With an empty environment, no variable can set a proxy or add CA certificates for probes.
  const worker = new Worker(new URL(import.meta.url), {
    workerData: data,
    env: {},
    name: 'prober',
    resourceLimits: memoryLimits,
  });
  let failure: Error | undefined;
  let isTerminated = false;
  worker.on('message', onReport);
  worker.on('error', (error) => (failure = error instanceof Error ? error : new Error('the prober failed')));
  worker.once('exit', () => {
    if (!isTerminated) onExit(failure);
  });
  return {
    post: (command) => worker.postMessage(command),
    terminate: async () => {
      isTerminated = true;
      if (settings.scripts !== undefined) {
        // Only the thread can kill the scripts that it has started.
        worker.postMessage({ type: 'close' } satisfies ProberCommand);
        await once(worker, 'exit', { signal: AbortSignal.timeout(closeTimeoutMs) }).catch(() => {});
      }
      await worker.terminate();
    },
  };
}

const timers: Timers = {
  after: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

function runProber(port: NonNullable<typeof parentPort>, settings: WorkerSettings): void {
  const echoSockets = new EchoSockets(loadLibc, timers);
  const random = () => randomInt(2 ** 32) / 2 ** 32;
  const closer = new GracefulCloser();
  const environment = { timers, random, libc: loadLibc, echoSockets, closer, scripts: settings.scripts };
  /**
   * Caches the probe function of each spec. Targets of one service share one spec object, also after it was copied to
   * this thread.
   */
  const prepared = new WeakMap<ProbeSpec, ProbeFunction>();
  const prepare = (spec: ProbeSpec): ProbeFunction => {
    const probeFunction = prepared.get(spec) ?? prepareProbe(spec, environment);
    prepared.set(spec, probeFunction);
    return probeFunction;
  };
  const prober = new Prober({
    ...settings,
    nowMs: sharedNowMs,
    timers,
    random,
    prepare,
    conntrackDrops: new ConntrackDropDetector(readConntrack),
    report: (report) => port.postMessage(report),
  });
  port.on('message', (command: ProberCommand) => {
    if (command.type === 'update') return prober.update(command);
    prober.close();
    echoSockets.close();
    port.close();
  });
}

function isProberData(data: unknown): data is ProberData {
  return typeof data === 'object' && data !== null && 'mark' in data && data.mark === proberMarker;
}

if (!isMainThread && parentPort !== null && isProberData(workerData))
  runProber(parentPort, workerData.settings);
