import { isIntercepting, isRampedByDirectors, type QuorumSpec, type VirtualServiceSpec } from '#api';
import { defaultQuorum, type QuorumPolicy } from '#health/pure';
import type { HealthPolicy, DesiredVirtualService } from '../types.ts';

/**
 * How long nodes get no clients of a new service. kube-proxy installs its rules for a new VIP or port within about a
 * second. Until then a node sends the packets back, and its health check does not show that.
 */
const nodeStartDelayMs = 3000;

/** For services without health settings. */
export const defaultHealthPolicy: HealthPolicy = {
  onFailure: 'Quiesce',
  quorum: defaultQuorum,
  hasConfiguredQuorum: false,
  expectedUp: undefined,
  panicThresholdPercent: 0,
  slowStartMs: undefined,
  startDelayMs: undefined,
};

/** The health settings of a VirtualService, except the check itself. */
export function healthPolicyOf(spec: VirtualServiceSpec): HealthPolicy {
  const { onFailure, quorum, panicThresholdPercent, slowStart } = spec;
  return {
    onFailure,
    quorum: quorumOf(quorum),
    hasConfiguredQuorum: quorum !== undefined,
    expectedUp: spec.expectedUp,
    panicThresholdPercent,
    slowStartMs: slowStart?.durationSeconds ? slowStart.durationSeconds * 1000 : undefined,
    ...(slowStart === undefined && isRampedByDirectors(spec) && { hasDefaultRamp: true }),
    // An intercepting service without servers lets its traffic be routed past IPVS, unless it is set to refuse it.
    ...(isIntercepting(spec) && spec.whenUnavailable !== 'Refuse' && { hasBypass: true }),
    startDelayMs: spec.forwarding.deliverTo === 'Node' ? nodeStartDelayMs : undefined,
  };
}

/** @param spec if undefined, the quorum is one server */
export function quorumOf(spec: QuorumSpec | undefined): QuorumPolicy {
  if (spec === undefined) return defaultQuorum;
  const { minimum, minimumPercent, countIn, hysteresis } = spec;
  return {
    countIn,
    isPercent: minimumPercent !== undefined,
    minimum: minimumPercent ?? minimum ?? 1,
    hysteresis,
  };
}

/** Whether health checks, a quorum, slow start or a start delay can change the weights or servers of a service. */
export function isAffectedByHealth({ policy, realServers }: DesiredVirtualService): boolean {
  if ((policy.slowStartMs ?? policy.startDelayMs) !== undefined || policy.hasConfiguredQuorum) return true;
  for (const { check, isSorry } of realServers.values()) if (check !== undefined || isSorry) return true;
  return false;
}
