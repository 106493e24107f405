import { ipFamily, tryParseCidr } from '#base';
import {
  isIntercepting,
  readVirtualServiceStatus,
  type VirtualServiceResource,
  type VirtualServiceStatus,
} from '#api';

/**
 * Returns the form of a VirtualService that a director in a cluster serves: the addresses and ports that the controller
 * has accepted, and everything else from the newest spec. A new scheduler thus takes effect at once, while a new port
 * waits until the controller has found it free. Returns undefined if no address is accepted yet.
 *
 * The accepted addresses become fixed ones, and the plan validates them like those that a user wrote, so a forged
 * status gains no address outside the pools. The function is idempotent.
 */
export function effectiveVirtualService(
  resource: VirtualServiceResource,
): VirtualServiceResource | undefined {
  const { addresses, ports, intercept } = readVirtualServiceStatus(resource);
  if (intercept !== undefined) return withAcceptedNetworks(resource, { intercept, ports });
  if (addresses.length === 0 || ports.length === 0) return undefined;
  const {
    addressFamilies: _addressFamilies,
    missingAddresses: _missingAddresses,
    whenUnavailable: _onlyForNetworks,
    ...spec
  } = resource.spec;
  const families = new Set(addresses.map(({ ip }) => ipFamily(ip)));
  const sourceRanges = spec.sourceRanges.filter(({ address }) => families.has(ipFamily(address)));
  return {
    ...resource,
    spec: {
      ...spec,
      addresses: addresses.map(({ ip }) => ({ ip })),
      ports,
      // Drops the ranges of a family that has no address yet, but never all ranges: an empty list would admit all
      // clients.
      ...(sourceRanges.length === 0 || sourceRanges.length === spec.sourceRanges.length
        ? {}
        : { sourceRanges }),
    },
    // Keeps the part of the status that gives the same result when the object is read back from disk.
    status: { addresses, ports },
  };
}

/** Like `effectiveVirtualService`, for an intercepting VirtualService, which has networks instead of VIPs. */
function withAcceptedNetworks(
  resource: VirtualServiceResource,
  status: Pick<VirtualServiceStatus, 'intercept' | 'ports'>,
): VirtualServiceResource | undefined {
  const { intercept, ports } = status;
  const addresses = (intercept?.networks ?? []).flatMap(({ network: text, pool }) => {
    const network = tryParseCidr(text);
    return network === undefined ? [] : { network, pool };
  });
  // The settings of a spec that asks for VIPs do not fit networks.
  if (addresses.length === 0 || ports.length === 0 || !isIntercepting(resource.spec)) return undefined;
  const portGrouping =
    ports.length > 1 || ports[0]?.endPort !== undefined ? 'Together' : resource.spec.portGrouping;
  return { ...resource, spec: { ...resource.spec, addresses, ports, portGrouping }, status };
}
