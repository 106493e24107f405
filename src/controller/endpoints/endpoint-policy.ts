import { assert, Caches, isSameList, type IpAddress } from '#base';
import {
  createServerPolicy,
  listSelectorAdmissions,
  type ServerCandidate,
  type ServerPolicy,
  type ServerPolicyInput,
} from '#plan';
import type { VirtualPortFields, SlicePort } from './join-slice-ports.ts';

/**
 * Wraps the policy for which addresses may be real servers, so that some rejections apply only to new endpoints. If a
 * rejection has `exemptsServed`, an endpoint that is already in a slice stays there, and each director decides whether
 * to keep serving it.
 */
export function exemptServedEndpoints(
  policy: ServerPolicy,
  isInSlice: (address: IpAddress) => boolean,
): ServerPolicy {
  return {
    rejectionOf: (endpoint, pods) => {
      const rejection = policy.rejectionOf(endpoint, pods);
      return rejection?.exemptsServed === true && isInSlice(endpoint.address) ? undefined : rejection;
    },
  };
}

/**
 * Holds the rules for which addresses may be real servers, as of the newest decision. The policy stays the same object
 * while its rules are the same.
 */
export class EndpointPolicies {
  readonly #caches = new Caches();
  #newest: { readonly input: ServerPolicyInput; readonly policy: ServerPolicy } | undefined;

  get current(): ServerPolicy {
    assert(this.#newest !== undefined, 'there is a decision');
    return this.#newest.policy;
  }

  /**
   * Takes the input of a new decision. Of the namespaces' labels, only one thing counts: which namespaces the selectors
   * of the pools admit (`listSelectorAdmissions`).
   * @returns whether endpoints that were already validated must be validated again
   */
  update({ facts, addressPools, namespaceLabels, lacksAddressPools }: ServerPolicyInput): boolean {
    const before = this.#newest;
    if (
      before?.input.facts === facts &&
      before.input.lacksAddressPools === lacksAddressPools &&
      isSameList(before.input.addressPools, addressPools) &&
      isSameList(
        listSelectorAdmissions(addressPools, before.input.namespaceLabels, this.#caches),
        listSelectorAdmissions(addressPools, namespaceLabels, this.#caches),
      )
    )
      return false;
    const input = { facts, addressPools, namespaceLabels, lacksAddressPools };
    this.#newest = { input, policy: createServerPolicy(input) };
    return before !== undefined;
  }
}

/**
 * Returns the port ranges on which a server receives packets. If its virtual port is a range, the server's port starts
 * a range of the same length.
 */
export function listServerPortRanges(
  ports: readonly SlicePort[],
  virtualPorts: readonly VirtualPortFields[],
): ServerCandidate['ports'] {
  if (ports.length === 0) {
    return virtualPorts.map(({ port, endPort }) => ({ port, endPort: endPort ?? port }));
  }
  return ports.map(({ name, port }) => {
    const virtual = virtualPorts.find((virtualPort) => virtualPort.name === name) ?? virtualPorts[0];
    return { port, endPort: port + ((virtual?.endPort ?? virtual?.port ?? 0) - (virtual?.port ?? 0)) };
  });
}
