import type { ClientFault } from '#api';
import type { Flow } from '#capture';

export type TrafficFault = Exclude<ClientFault, 'VipProbeFailed'>;

/**
 * The result of one stage of a sampled connection (`Flow`): its handshake, the server's response, or the delivery of
 * that response. `pending` will still change, and `unclear` says nothing about the server.
 *
 * A flow's `controlSeenMs` and `plainSeenMs` tell for how long after its SYN the capture was complete: for SYN, FIN and
 * RST, and for all other packets. After that time, a missing packet proves nothing. `isForwardedSynSampled` means that its
 * outgoing packets were captured too. Its `reply` is `passed` once the server's reply to the SYN has left this host for
 * the client.
 */
export type Outcome = TrafficFault | 'served' | 'pending' | 'unclear';

/** The time that a handshake gets before it counts as failed. A client repeats a lost SYN after a second. */
export const handshakeMs = 2500;
/** A client that leaves sooner has not waited for a response. */
const minClientWaitMs = 700;
/** The time for the last packets of a connection. */
const closingMs = 1500;

export function isFault(outcome: Outcome): outcome is TrafficFault {
  return outcome !== 'served' && outcome !== 'pending' && outcome !== 'unclear';
}

/**
 * Classifies whether the handshake of a connection has completed.
 * @param isNat whether replies pass the director
 */
export function classifyHandshake(flow: Flow, isNat: boolean, nowMs: number): Outcome {
  const { reply, isSynRepeated } = flow;
  if (flow.controlSeenMs < handshakeMs) return 'unclear';
  if (flow.isEstablished) return 'served';
  // Scanners and some monitors reset the SYN-ACK, or send a bare SYN, which lacks the usual TCP options.
  if (flow.isResetByClient || (flow.lacksTcpOptions && !isSynRepeated)) return 'unclear';
  if (reply === 'refused' && isNat && flow.forwardedTo !== undefined) return 'ConnectionsRefused';
  if (nowMs - flow.startMs < handshakeMs) return 'pending';
  if (isNat && reply !== 'passed' && flow.isForwardedSynSampled) return 'NoResponse';
  if (isSynRepeated) return 'HandshakeIncomplete';
  // Where the ACK would not be seen, a client that stops sending SYNs has most likely got its reply.
  if (flow.plainSeenMs < handshakeMs) return 'served';
  return reply === 'passed' ? 'unclear' : 'HandshakeIncomplete';
}

/**
 * Whether the client has acknowledged data from the server. `responseBytes` is what the server has sent, and
 * `receivedBytes` what the client has acknowledged. Both count a FIN as a byte, so a single acknowledged byte may be a
 * FIN that the capture has missed.
 */
export function hasResponse({ protocol, receivedBytes, responseBytes, hasServerFin }: Flow): boolean {
  return protocol === 'TCP' && receivedBytes > (hasServerFin || responseBytes === 0 ? 1 : 0);
}

/** When the first side has closed the connection, or else when it began. */
export function endTimeMsOf({ startMs, clientEndMs, serverEndMs }: Flow): number {
  return startMs + Math.min(clientEndMs ?? serverEndMs ?? 0, serverEndMs ?? Infinity);
}

/**
 * Classifies whether a NAT server responds at all. A long poll that its client abandons looks like a hung server.
 * @param minRequestBytes the size of the shortest request that is known to get a response, or Infinity if the service
 * is not known to respond
 */
export function classifyResponse(flow: Flow, minRequestBytes: number, nowMs: number): Outcome {
  const { clientEndMs = Infinity, serverEndMs = Infinity } = flow;
  if (hasResponse(flow)) return 'served';
  if (!isEndSeen(flow) || flow.responseBytes > 1) return 'unclear';
  if (nowMs - endTimeMsOf(flow) < closingMs) return 'pending';
  const isHung = flow.isForwardedSynSampled && serverEndMs === Infinity && !flow.isResetByClient;
  // If outgoing packets were not captured, a server that has closed first looks like a client that has not waited.
  const hasWaited =
    clientEndMs - flow.lastRequestMs >= minClientWaitMs ||
    flow.isEndedByServer ||
    !flow.isForwardedSynSampled;
  if (hasWaited && (isHung || flow.requestBytes >= minRequestBytes)) return 'EmptyResponses';
  return minRequestBytes === Infinity ? 'served' : 'unclear';
}

/**
 * Classifies whether all data that a NAT server has sent reaches the client. A client that abandons a working stream
 * replies to further data with a reset, so a reset counts as served.
 */
export function classifyDelivery(flow: Flow, nowMs: number): Outcome {
  const { clientEndMs = Infinity } = flow;
  if (!isEndSeen(flow) || clientEndMs + closingMs > flow.plainSeenMs) return 'unclear';
  if (flow.isResetByClient || flow.responseBytes <= flow.receivedBytes + 1) return 'served';
  return nowMs - flow.startMs - clientEndMs < closingMs ? 'pending' : 'ResponsesStalled';
}

function isEndSeen({ protocol, isEstablished, clientEndMs, serverEndMs, controlSeenMs }: Flow): boolean {
  return (
    protocol === 'TCP' &&
    isEstablished &&
    (clientEndMs ?? serverEndMs ?? Infinity) + closingMs <= controlSeenMs
  );
}
