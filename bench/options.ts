import type { TableSize } from './content.ts';
import type { HealthAspect } from './health/aspects.ts';

/**
 * programming: the table alone. director: the whole product at that size. traffic: from start to first packet. cluster:
 * controller and director at that size, from the API server's events to the kernel. health: probes, of sizes of its own. failover:
 * power cuts, beside keepalived alone. forwarding: CPU for a packet and for a response.
 */
export const parts = [
  'programming',
  'director',
  'traffic',
  'forwarding',
  'cluster',
  'health',
  'failover',
] as const;
export type Part = (typeof parts)[number];

/** One version of the product. */
export interface Build {
  /** Absolute path of the bundle. */
  readonly product: string;
  /** Absolute path of the bundle of director-scale-program.ts. */
  readonly scaleProgram: string;
}

/** What the host asks of the program inside the lab. */
export interface BenchmarkOptions extends TableSize, Build {
  /** Interleaved repetitions of what takes turns. */
  readonly rounds: number;
  /** Weight changes to time. */
  readonly edits: number;
  /** How long an idle director is watched. */
  readonly idleSeconds: number;
  readonly parts: readonly Part[];
  /** The release to compare with. */
  readonly against: (Build & { readonly name: string }) | undefined;
  /** Absolute path of the bundle of test/lab/farm/checker-program.ts. */
  readonly checkerProgram: string;
  /** Absolute path of the bundle of health/server-program.ts. */
  readonly serverProgram: string;
  /** Absolute path of the bundle of forwarding/sender-program.ts. */
  readonly senderProgram: string;
  /** Absolute path of kube-proxy, whose rules the hosts get. Undefined for bare hosts. */
  readonly kubeProxy: string | undefined;
  readonly healthAspects: readonly HealthAspect[];
  readonly healthSize: 'quick' | 'whole';
}

/** A mistake on the command line, which is printed without a stack. */
export class UsageError extends Error {}
