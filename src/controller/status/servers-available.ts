import { drainsAddress, readRealServerStatus, type RealServerResource, type UndatedCondition } from '#api';
import { formatDrainedNote, lookUpReason, type Problem } from '#base';
import type { VirtualServiceDecision } from '../decide.ts';
import { describeServiceHealth } from '../directors/fleet-health.ts';
import { describeDirectors } from '../directors/live-directors.ts';
import { endpointsNotStored } from './real-server-status.ts';

const type = 'RealServersAvailable';
type AvailableCondition = UndatedCondition<typeof type>;

/**
 * Computes the condition RealServersAvailable of a VirtualService.
 * @param faults the problems of its RealServers
 */
export function realServersAvailable(
  decision: VirtualServiceDecision,
  realServers: readonly RealServerResource[],
  faults: readonly Problem[],
): AvailableCondition {
  // `assignment` has its addresses, `health` the failed checks that directors report, and `withoutServers` the
  // directors whose kernel has no server for it.
  const { assignment, endpoints, warnings, health, withoutServers = [] } = decision;
  const sorryServerNote =
    health?.worst.reason === 'SorryServer' ? ' The sorry server takes the clients.' : '';
  const unavailable = (reason: Problem['reason'], effect: string): AvailableCondition => {
    const causes = faults.slice(0, 3).map(({ message }) => message);
    return { type, status: 'False', reason, message: [effect, ...causes].join(' ') + sorryServerNote };
  };
  if (endpoints.realServers === 0) {
    if (assignment === undefined)
      return unavailable('NoRealServers', 'Its real servers are not used until it has an address.');
    const noRealServerHint =
      ' No RealServer of this namespace names it in virtualServiceRef; see "kubectl get lvsrs".';
    return unavailable(
      'NoRealServers',
      `It has no endpoints.${realServers.length === 0 ? noRealServerHint : ''}`,
    );
  }
  if (endpoints.serving === 0)
    return unavailable(
      'NoneServing',
      'No endpoint gets new connections: all are not ready, draining or have weight 0.',
    );
  if (withoutServers.length > 0)
    return unavailable('NoRealServers', `No endpoint is usable on ${describeDirectors(withoutServers)}.`);
  if (health !== undefined) {
    const { reason } = health.worst;
    const status = lookUpReason(reason).severity === 'error' ? 'False' : 'True';
    // Drained servers do not count in the message, but a drain may be the reason why too few servers are left.
    const drainedNote = reason === 'Degraded' ? '' : formatDrainedNote(realServers.flatMap(listDrained));
    return { type, status, reason, message: describeServiceHealth(health) + drainedNote };
  }
  const warningMessages = warnings
    .filter(({ reason }) => reason !== 'OutsidePool')
    .map(({ message }) => message);
  return {
    type,
    status: 'True',
    reason: warningMessages.length === 0 ? 'Serving' : 'ServingWithWarnings',
    message: ['Real servers take connections.', ...new Set(warningMessages)].join(' '),
  };
}

/** Names the endpoints that a user has drained, by their RealServer, their pod or their node. */
function listDrained(realServer: RealServerResource): readonly string[] {
  return readRealServerStatus(realServer)
    .endpoints.filter(
      ({ address, reason }) =>
        reason === 'PodDrained' || reason === 'NodeDrained' || drainsAddress(realServer.spec, address),
    )
    .map(({ podName, address }) => podName ?? address);
}

export function endpointsNotStoredCondition(why: string): AvailableCondition {
  return {
    type,
    status: 'False',
    reason: endpointsNotStored,
    message: `The API server does not store its endpoints, so directors keep the previous ones: ${why}`,
  };
}
