import { createWeightController, type WeightPolicy } from '#weight';
import type { ModelledScheduler } from './scheduler-model.ts';
import type { Contender, View, ViewedSample, ViewedServer } from './simulate.ts';

/**
 * What the controller and static weights know of the servers. `Nothing`: the metric is the used part of each. `Cores`:
 * it is in cores, but pods declare no limits.
 */
export type Knowledge = 'CpuLimits' | 'Nothing' | 'Cores';

/** Weights that nobody touches: all the same, or in proportion to the cores. */
export function fixedWeights(knowledge: Knowledge): Contender {
  return {
    name: knowledge !== 'CpuLimits' ? 'static, equal' : 'static, by CPU limit',
    decide: ({ servers }) =>
      new Map(
        servers.map(({ index, cores }) => [index, knowledge !== 'CpuLimits' ? 10 : Math.round(cores * 10)]),
      ),
  };
}

/** Exactly right at the start; never again. A server that joins gets what it can do when warm. */
export function perfectAtStart(
  scheduler: ModelledScheduler,
  pool: readonly { cores: number; speed: number }[],
): Contender {
  const weights = scaled(
    pool.map(({ cores, speed }) => cores * speed),
    scheduler,
  );
  return {
    name: 'static, perfect at start',
    decide: ({ servers }) => new Map(servers.map(({ index }) => [index, weights[index] ?? 1])),
  };
}

/** Knows at every second what every server can do. */
export function oracle(scheduler: ModelledScheduler): Contender {
  return {
    name: 'oracle',
    decide: ({ servers }) => {
      const weights = scaled(
        servers.map((server) => server.trueCapacity),
        scheduler,
      );
      return new Map(servers.map(({ index }, at) => [index, weights[at] ?? 1]));
    },
  };
}

/** What a controller knows of a pool. */
export interface Insight {
  /** @default 'CpuLimits' */
  readonly knowledge?: Knowledge;
  /** What directors show of a server. @default the truth */
  readonly showServer?: (server: ViewedServer) => ViewedServer;
  /** What metrics show; undefined: nothing. @default the truth */
  readonly showSample?: (sample: ViewedSample) => ViewedSample | undefined;
  /** Whether the kernel answers health checks. @default false */
  readonly hasKernelChecks?: boolean;
  /** How often another controller takes over. @default never */
  readonly restartSeconds?: number;
}

/** This project's controller, driven as the cluster drives it. */
export function controlled(
  name: string,
  scheduler: ModelledScheduler,
  {
    policy,
    knowledge = 'CpuLimits',
    showServer = (server) => server,
    showSample = (sample) => sample,
    restartSeconds = Infinity,
    hasKernelChecks = false,
  }: Insight & { readonly policy: WeightPolicy },
): Contender {
  let controller = createWeightController({ scheduler, policy, hasKernelChecks });
  let startedMs = 0;
  let known = '';
  return {
    name,
    decide(view: View) {
      const { nowMs } = view;
      const servers = view.servers.map(showServer);
      const samples = view.samples.map(showSample).filter((sample) => sample !== undefined);
      if (nowMs - startedMs >= restartSeconds * 1000) {
        controller = createWeightController({ scheduler, policy, hasKernelChecks });
        startedMs = nowMs;
        known = '';
      }
      const names = servers.map(({ index }) => index).join();
      if (names !== known) {
        known = names;
        controller.observeRealServers(
          servers.map(({ index, cores, joinedMs, weight }) => ({
            name: String(index),
            ...(weight > 0 ? { effectiveWeight: weight } : {}),
            ...(knowledge === 'CpuLimits' ? { cpuLimitCores: cores } : {}),
            ...(joinedMs === undefined ? {} : { servingSinceMs: joinedMs }),
          })),
        );
      }
      controller.observeConnections(
        servers.map(({ index, totalConnections, activeConnections, probeSeconds }) => ({
          realServer: String(index),
          director: 'a',
          atMs: nowMs,
          totalConnections,
          activeConnections,
          probeMs: probeSeconds * 1000,
        })),
      );
      controller.observeMetrics(
        samples.map(({ index, timestampMs, windowMs, cpuCores }) => ({
          realServer: String(index),
          timestampMs,
          windowMs,
          // Without declared limits the source gives the busy part, which is what an application itself knows.
          ...(knowledge !== 'Nothing'
            ? { cpuCores }
            : { utilisation: cpuCores / (servers.find((server) => server.index === index)?.cores ?? 1) }),
        })),
      );
      const advice = controller.tick(nowMs);
      return new Map(
        [...advice.weights].map(([index, { effectiveWeight: weight }]) => [Number(index), weight]),
      );
    },
  };
}

function scaled(capacities: readonly number[], scheduler: ModelledScheduler): number[] {
  const mean = capacities.reduce((sum, value) => sum + value, 0) / capacities.length;
  return capacities.map((capacity) =>
    Math.max(1, Math.round((capacity / mean) * (scheduler === 'wrr' ? 10 : 100))),
  );
}
