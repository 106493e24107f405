import {
  requestedNetworks,
  requestedPorts,
  type VirtualServiceSpec,
  type VirtualServiceStatus,
  type VirtualServiceStatusAddress,
  type VirtualServiceStatusPort,
} from '#api';
import { formatCidr, isEqualJson } from '#base';

/**
 * The addresses and ports in the status of a VirtualService. `intercept` has the networks of a service that balances
 * whole networks instead of a VIP.
 */
export interface Assignment {
  readonly addresses: readonly VirtualServiceStatusAddress[];
  readonly ports: readonly VirtualServiceStatusPort[];
  readonly intercept?: VirtualServiceStatus['intercept'];
}

/** Returns the assignment in a status, or undefined if it has none. */
export function readAssignment({
  addresses,
  ports,
  intercept,
}: VirtualServiceStatus): Assignment | undefined {
  if (intercept !== undefined && ports.length > 0) return { addresses: [], ports, intercept };
  return addresses.length === 0 || ports.length === 0 ? undefined : { addresses, ports };
}

/**
 * Whether directors serve two assignments in the same way. The pool is ignored, and so is the order of addresses,
 * because some API servers keep the order of the previous status.
 */
export function isEquivalentAssignment(a: Assignment, b: Assignment): boolean {
  return (
    a === b ||
    (a.addresses.length === b.addresses.length &&
      a.addresses.every(
        ({ ip }, i) => ip === b.addresses[i]?.ip || b.addresses.some((other) => other.ip === ip),
      ) &&
      isEqualJson(a.intercept, b.intercept) &&
      isEqualJson(a.ports, b.ports))
  );
}

/**
 * Returns the assignment of a service that balances whole networks instead of a VIP. Networks have no VirtualAddress
 * object, so only the status records them.
 */
export function assignNetworks(spec: VirtualServiceSpec): Assignment {
  const networks = requestedNetworks(spec).map(({ network, pool }) => ({
    network: formatCidr(network),
    pool,
  }));
  return { addresses: [], ports: requestedPorts(spec), intercept: { networks } };
}
