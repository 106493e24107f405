import type { Problem } from '#base';
import { needsSwitch, type ValidatedListener } from '#gateway';

/** What a cluster must have for a valid listener to serve clients. */
export interface ListenerPrerequisites {
  /** The kinds that the API server does not have. */
  readonly missingKinds: readonly string[];
  /** Whether the Gateway's L7 switches are known to have no ready pod. */
  readonly areSwitchesDown: boolean;
  /** The ports on which the L7 switches accept no connections, with the reason. */
  readonly closedPorts: ReadonlyMap<number, Problem>;
}

/** The release of the Gateway API since which each kind is in the standard channel. */
const standardSince: Readonly<Record<string, string>> = { TCPRoute: '1.6', UDPRoute: '1.6', TLSRoute: '1.5' };

/** Returns what to install or enable for a listener that is valid and still cannot serve. */
export function findMissingPrerequisite(
  { listener, supportedKinds }: ValidatedListener,
  { missingKinds, areSwitchesDown }: ListenerPrerequisites,
): Problem | undefined {
  const [first] = supportedKinds;
  if (first !== undefined && supportedKinds.every(({ kind }) => missingKinds.includes(kind))) {
    const since = standardSince[first.kind];
    const requirement =
      since === undefined
        ? 'its CRD from the Gateway API'
        : `the Gateway API ${since} or later, or the experimental channel of an earlier release`;
    return { reason: 'Invalid', message: `The cluster has no kind ${first.kind}. Install ${requirement}.` };
  }
  if (!needsSwitch(listener) || !areSwitchesDown) return undefined;
  const message =
    'No pod of the L7 switch is ready. Look at the Deployment lvs-switch beside the controller.';
  return { reason: 'NoResources', message };
}
