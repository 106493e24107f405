import { readRealServerStatus, type RealServerResource } from '#api';
import { podNotConfirmed } from '#plan';
import { endpointsRejectedReason, storedConditions } from './real-server-status.ts';

/**
 * Returns why all endpoints of a RealServer are rejected, for example because no AddressPool allows their addresses.
 * @returns undefined if one is usable, or if they have not been validated yet
 */
export function whyAllEndpointsRejected(realServer: RealServerResource | undefined): string | undefined {
  if (realServer === undefined) return undefined;
  const resolved = storedConditions(realServer).find(({ type }) => type === 'ResolvedEndpoints');
  if (
    resolved?.reason !== endpointsRejectedReason ||
    resolved.observedGeneration !== realServer.metadata.generation
  )
    return undefined;
  const { counts, endpoints } = readRealServerStatus(realServer);
  // An endpoint is briefly rejected as `podNotConfirmed` if its pod arrives later than its EndpointSlice. That does not
  // count here, because clients should not be refused for it.
  if (endpoints.some(({ reason }) => reason === podNotConfirmed)) return undefined;
  return counts?.serving === 0 && counts.draining === 0 ? resolved.message : undefined;
}
