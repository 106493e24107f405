/**
 * weight: computes weights from the load of real servers.
 *
 * Owns the policies (static, capacity estimate, in flight, the formula of the authors of LVS), the matching of
 * connections and metrics of the same window, the rate of writes, and the texts that explain a weight. Promises purity:
 * it is a state machine that is given readings, samples and the time. Promises that bad metrics do no harm: if they are
 * missing, stale or impossible, weights freeze and later return to the start weights, and the reason is reported. Never
 * advises 0, and gives no advice for drained or failed servers. Refuses to know where readings come from and how
 * weights get into kernels, so a simulator can use it just as a cluster does.
 */
export { createWeightController } from './controller.ts';
export { rejectionTexts } from './member/metric-intake.ts';
export { meanEffectiveWeight, type LvsDynamicFeedbackPolicy, type WeightPolicy } from './policy.ts';
export type {
  ServerAdvice,
  ConnectionReading,
  ExplanationStep,
  MetricSample,
  MissingInputs,
  UnreportedServer,
  WeightAdvice,
  WeightController,
  WeightedRealServer,
  WeightExplanation,
  WeightReason,
  WeightBasis,
} from './types.ts';
export { weightReasons } from './shares/weight-reasons.ts';
