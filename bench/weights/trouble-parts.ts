import type { Insight } from './contenders.ts';
import type { PoolEvent, PoolServer, Scenario } from './scenario.ts';

/** An ordinary situation in which weights that follow the load can do harm. */
export interface Trouble extends Insight {
  readonly name: string;
  readonly scenario: Partial<Scenario> & Pick<Scenario, 'pool' | 'load'>;
}

export const browsers = { requests: 10, pauseSeconds: 2, idleSeconds: 75 };
/** The first metrics are there after half a minute. Before, nothing shows that CPU limits say little. */
export const untilMeasured = 60;
const always = { from: 0, to: Infinity };

export function alike(count: number, more: Partial<PoolServer> = {}): PoolServer[] {
  return Array.from({ length: count }, () => ({ cores: 1, speed: 1, ...more }));
}

export function on(server: number, kind: PoolEvent['kind'], factor: number, span = always): PoolEvent {
  return { server, kind, factor, ...span };
}

export function sized(...limits: number[]): PoolServer[] {
  return limits.map((cores) => ({ cores, speed: 1 }));
}

/** The kernel answers them, however busy the program is. */
export const tcpChecks: Insight = {
  hasKernelChecks: true,
  showServer: (server) => ({ ...server, probeSeconds: 0.0005 }),
};
export const noChecks: Insight = { showServer: (server) => ({ ...server, probeSeconds: NaN }) };
