import type { ProbeSpec, Target } from '../../src/balancing/health/probe-spec.ts';

export interface HostProbe {
  readonly spec: ProbeSpec;
  readonly target: Target;
  readonly timeoutMs: number;
}
