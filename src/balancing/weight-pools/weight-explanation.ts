import { metricsOf, type WeightPolicySpec } from '#api';
import { weightReasons, type ExplanationStep, type WeightBasis } from '#weight';
import type { ServerState, WeightPool } from './weight-pool.ts';

/** One real server address of a VirtualService with load-based weights. */
export interface ExplainedServer {
  readonly address: string;
  readonly podName?: string;
  /** `namespace/name` of its RealServer. */
  readonly realServer: string;
  /** The weight in the RealServer. */
  readonly configuredWeight: number;
  /** The load-based weight, scaled to a mean of 100, if there is one. */
  readonly advisedWeight?: number;
  /** The weight for the kernels, before health checks. */
  readonly effectiveWeight: number;
  /** A reason code. `because` is its explanation for users, without a full stop. */
  readonly reason: string;
  readonly because: string;
  /** Inputs and steps in their order. All addresses of a pod have the same steps, because they share its CPU. */
  readonly steps: readonly ExplanationStep[];
}

/** How the present weights of one VirtualService are computed. */
export interface WeightsExplanation {
  readonly version: 1;
  /** `namespace/name` */
  readonly virtualService: string;
  readonly scheduler: string;
  readonly policy: WeightPolicySpec;
  /** Absent if only connection counts are used. */
  readonly metrics?: {
    readonly source: string;
    readonly query?: string;
    /** Why the source is currently failing. */
    readonly failure?: string;
  };
  /** The directors that are polled for connection counts. `failure` is set if one does not respond. */
  readonly directors: readonly { readonly name: string; readonly failure?: string }[];
  /** Whether the weights follow the load, and why. */
  readonly verdict: WeightBasis;
  readonly warnings: readonly string[];
  readonly servers: readonly ExplainedServer[];
}

/** @param directors that report connections, with their failures */
export function explainPool(
  pool: WeightPool,
  directors: readonly { readonly name: string; readonly failure: string | undefined }[],
): WeightsExplanation {
  const { scheduler, weightPolicy = { type: 'Static' } } = pool.spec;
  const metrics = metricsOf(weightPolicy);
  const query = metrics?.prometheus?.query;
  const failure = pool.metricsFailure;
  return {
    version: 1,
    virtualService: pool.key,
    scheduler,
    policy: weightPolicy,
    ...(metrics === undefined
      ? {}
      : {
          metrics: {
            source: metrics.source,
            ...(query === undefined ? {} : { query }),
            ...(failure === undefined ? {} : { failure }),
          },
        }),
    directors: directors.map(({ name, failure: directorFailure }) => ({
      name,
      ...(directorFailure === undefined ? {} : { failure: directorFailure }),
    })),
    verdict: pool.basis ?? initialBasis,
    warnings: [...(pool.fault ? [pool.fault.message] : []), ...(pool.advice?.warnings ?? [])],
    servers: [...pool.realServerKeys].flatMap((key) =>
      pool.statesOf(key).map((state) => explainServer(pool, key, state)),
    ),
  };
}

function explainServer(
  pool: WeightPool,
  realServer: string,
  { server, weight }: ServerState,
): ExplainedServer {
  const { address, name, podName } = server;
  const { configuredWeight, advisedWeight, effectiveWeight, reason } = weight;
  return {
    address,
    ...(podName === undefined ? {} : { podName }),
    realServer,
    configuredWeight,
    ...(advisedWeight === undefined ? {} : { advisedWeight }),
    effectiveWeight,
    reason,
    because: explainReason(reason),
    steps: pool.explain(name)?.steps ?? [],
  };
}

function explainReason(reason: ServerState['weight']['reason']): string {
  if (reason === 'Drained') return 'not computed: it takes no new connections';
  if (reason === 'ConfiguredZero') return 'not computed: its configured weight is 0';
  return weightReasons[reason];
}

const initialBasis: WeightBasis = {
  isFromLoad: false,
  reason: 'StartWeight',
  message: 'Nothing was observed yet.',
};
