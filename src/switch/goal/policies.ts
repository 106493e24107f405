import { hasAdvisedWeights, objectRefOf } from '../../api/index.ts';
import type { BalancingPolicyResource, FieldPath, GatewayResource } from '../../api/index.ts';
import { hasIdleShares, idleShares, isOfConnections } from '../../gateway/pure.ts';
import { defaultDrainSettings } from '../../plan/index.ts';
import type { Refusal } from '../../plan/index.ts';
import { refuseScheduler } from '../configuration/balancing.ts';
import type { RequestPolicy } from '../configuration/balancing.ts';
import { keyOf } from './switch-ports.ts';

/** Finds the policies that Gateways name, and says what a switch cannot do of them. */
export class PolicyFinder {
  readonly #policies: ReadonlyMap<string, BalancingPolicyResource>;
  readonly #refuse: (refusal: Refusal) => void;

  constructor(policies: readonly BalancingPolicyResource[], refuse: (refusal: Refusal) => void) {
    this.#policies = new Map(policies.map((policy) => [keyOf(policy), policy]));
    this.#refuse = refuse;
  }

  /** Undefined: it names none, or one that does not exist. */
  policyOf(gateway: GatewayResource): RequestPolicy | undefined {
    const name = gateway.spec.infrastructure?.parametersRef.name;
    if (name === undefined) return undefined;
    const { namespace } = gateway.metadata;
    const policy = this.#policies.get(`${namespace}/${name}`);
    if (policy === undefined) {
      this.#refuse({
        object: objectRefOf(gateway),
        severity: 'error',
        path: ['spec', 'infrastructure', 'parametersRef', 'name'],
        reason: 'InvalidParameters',
        message: `There is no BalancingPolicy ${name} in namespace ${namespace}; make it, or correct the name.`,
      });
      return undefined;
    }
    this.#judge(policy);
    return { id: keyOf(policy), cookieKey: `${namespace}-${name}`.replaceAll('.', '_'), spec: policy.spec };
  }

  #judge(policy: BalancingPolicyResource): void {
    const refuse = (path: FieldPath, message: string): void =>
      this.#refuse({
        object: objectRefOf(policy),
        severity: 'error',
        path: ['spec', ...path],
        reason: 'NotForRequests',
        message,
      });
    const { scheduler, sorryServer, weightPolicy, drain } = policy.spec;
    const refuseForConnections = (...path: readonly string[]): void =>
      refuse(
        path,
        `spec.${path.join('.')} is about connections, which a switch does not forward; remove it.`,
      );
    for (const field of Object.keys(policy.spec)) if (isOfConnections(field)) refuseForConnections(field);
    // What is not written has its default.
    if (drain !== undefined && drain.settleSeconds * 1000 !== defaultDrainSettings.settleMs)
      refuseForConnections('drain', 'settleSeconds');
    if (drain !== undefined && drain.udpSeconds * 1000 !== defaultDrainSettings.udpMs)
      refuseForConnections('drain', 'udpSeconds');
    if (drain?.onCordon === true)
      refuse(['drain', 'onCordon'], 'spec.drain.onCordon needs a cluster; remove it.');
    const problem = scheduler && refuseScheduler(scheduler);
    if (problem !== undefined)
      refuse(['scheduler'], `spec.scheduler ${problem}. Servers get requests in turn.`);
    if (hasAdvisedWeights(policy.spec) && weightPolicy?.type !== 'InFlight')
      refuse(
        ['weightPolicy', 'type'],
        `spec.weightPolicy.type is ${weightPolicy?.type}, which needs a cluster; a switch that runs from files has InFlight.`,
      );
    if (hasIdleShares(policy.spec)) refuse([], idleShares);
    if (sorryServer?.forwarding !== undefined)
      refuse(['sorryServer', 'forwarding'], 'spec.sorryServer.forwarding is about packets; remove it.');
    if (sorryServer !== undefined && sorryServer.port === undefined)
      refuse(['sorryServer'], 'spec.sorryServer needs a port at a switch. It is not used.');
  }
}
