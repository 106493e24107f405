import { assert, Caches, isSameList, type IpAddress } from '#base';
import {
  createServerPolicy,
  selectorAdmissions,
  type ServerCandidate,
  type ServerPolicy,
  type ServerPolicyInput,
} from '#plan';
import type { JoinablePort, SlicePort } from './join-slice-ports.ts';

/** Wraps a policy so that endpoints already in a slice stay there if the rejection has `exemptsServed`. */
export function spareServed(policy: ServerPolicy, isInSlice: (address: IpAddress) => boolean): ServerPolicy {
  return {
    rejectionOf: (endpoint, pods) => {
      const rejection = policy.rejectionOf(endpoint, pods);
      return rejection?.exemptsServed === true && isInSlice(endpoint.address) ? undefined : rejection;
    },
  };
}

/** The policy of the newest decision. It stays the same object while its rules are the same. */
export class EndpointPolicies {
  readonly #caches = new Caches();
  #newest: { readonly input: ServerPolicyInput; readonly policy: ServerPolicy } | undefined;

  get current(): ServerPolicy {
    assert(this.#newest !== undefined, 'there is a decision');
    return this.#newest.policy;
  }

  /** @returns whether endpoints that were already validated must be validated again */
  update({ facts, addressPools, namespaceLabels, lacksAddressPools }: ServerPolicyInput): boolean {
    const before = this.#newest;
    if (
      before?.input.facts === facts &&
      before.input.lacksAddressPools === lacksAddressPools &&
      isSameList(before.input.addressPools, addressPools) &&
      isSameList(
        selectorAdmissions(addressPools, before.input.namespaceLabels, this.#caches),
        selectorAdmissions(addressPools, namespaceLabels, this.#caches),
      )
    )
      return false;
    const input = { facts, addressPools, namespaceLabels, lacksAddressPools };
    this.#newest = { input, policy: createServerPolicy(input) };
    return before !== undefined;
  }
}

/**
 * The ports that receive packets. If a port is the start of a virtual range, the range is as long as the virtual one.
 */
export function portRanges(
  ports: readonly SlicePort[],
  virtualPorts: readonly JoinablePort[],
): ServerCandidate['ports'] {
  if (ports.length === 0) {
    return virtualPorts.map(({ port, endPort }) => ({ port, endPort: endPort ?? port }));
  }
  return ports.map(({ name, port }) => {
    const virtual = virtualPorts.find((one) => one.name === name) ?? virtualPorts[0];
    return { port, endPort: port + ((virtual?.endPort ?? virtual?.port ?? 0) - (virtual?.port ?? 0)) };
  });
}
