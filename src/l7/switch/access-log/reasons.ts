import type { LogLine } from '../configuration/log-format.ts';
import { backendFullSuffix } from '../configuration/open-requests.ts';
import { rejectionSuffixes } from '../configuration/request-limits.ts';

/** Why the L7 switch has responded itself, or a request has not ended well. docs/http/access-log.md lists them. */
export type Reason =
  | (typeof reasonsByTermination)[keyof typeof reasonsByTermination]
  | 'NoRoute'
  | 'MisdirectedRequest'
  | 'InvalidRequest'
  | 'InvalidBackend'
  | 'ClientNotAllowed'
  | 'RateLimited'
  | 'BodyTooLarge'
  | 'AuthorizationFailed'
  | 'NoReadyServer'
  | 'TooManyOpenRequests'
  | 'ServerTLSFailed'
  | 'ClientTLSFailed'
  | 'ServerError'
  | 'Filter'
  | 'InternalError';

/** HAProxy's termination state: who ended the stream, and in which phase (configuration manual, section 8.5). */
const reasonsByTermination = {
  SC: 'ConnectionRefused',
  sC: 'ConnectTimeout',
  PH: 'InvalidResponse',
  S: 'ServerClosed',
  s: 'ServerTimeout',
  C: 'ClientClosed',
  c: 'ClientTimeout',
  K: 'Terminated',
} as const;

/**
 * Whether a reason is logged even if the full access log is off. A client that leaves is normal, and so is a response
 * from a filter, such as a redirect.
 */
export function isError(reason: Reason | undefined): reason is Reason {
  return reason !== undefined && reason !== 'ClientClosed' && reason !== 'Filter';
}

export interface Cause {
  readonly reason: Reason;
  readonly detail?: string | undefined;
}

interface BackendTraits {
  /** The text with which the backend responds itself, instead of passing requests to a server. */
  readonly ownResponse: string | undefined;
  /** Whether the backend asks an authorization server. */
  readonly hasAuth: boolean;
  /** Whether the backend responds itself because all its servers are drained. */
  readonly isDrained: boolean;
}

/** Returns undefined if the server's response has reached the client, and is no error. */
export function findCause(
  line: LogLine,
  { ownResponse, hasAuth, isDrained }: BackendTraits,
): Cause | undefined {
  const { termination = '--', slot, serverError = '', clientError = 'Success' } = line;
  const status = Number(line.status ?? 0);
  if (termination === '--') return status >= 500 ? { reason: 'ServerError' } : undefined;
  // The target is the backend that routing chose. A rule that rejects the request appends a mark to it.
  if (line.target?.endsWith(rejectionSuffixes.bodySize) === true) return { reason: 'BodyTooLarge' };
  if (line.target?.endsWith(rejectionSuffixes.rate) === true) return { reason: 'RateLimited' };
  // `L` means that HAProxy has responded itself.
  if (termination.startsWith('L')) {
    if (status < 500) return { reason: 'Filter' };
    if (hasAuth) return { reason: 'AuthorizationFailed' };
    return {
      reason: isDrained ? 'NoReadyServer' : 'InvalidBackend',
      detail: ownResponse,
    };
  }
  if (line.target === undefined && status <= 0 && clientError !== 'Success') {
    // A sender of the PROXY protocol may connect without a header to check the port.
    if (/^(?!Connection ).*PROXY/.test(clientError)) return { reason: 'InvalidRequest', detail: clientError };
    const detail = describeTlsError(clientError, line.clientTlsError);
    // OpenSSL reports no error for a client that leaves before the handshake, as a health check does.
    const hasLeft =
      !detail.includes('SSL') || /^Connection |^SSL handshake failure$|unexpected eof/.test(detail);
    return hasLeft ? { reason: 'ClientClosed' } : { reason: 'ClientTLSFailed', detail };
  }
  // `PR`: a rule has denied the request. `SC`: the connection to a server has failed, or there was no server. In the
  // latter case, HAProxy logs `<NOSRV>` as the server's name (`slot`).
  if (termination === 'PR') return { reason: findRejection(line) };
  if (termination === 'SC' && slot === '<NOSRV>') return { reason: 'NoReadyServer' };
  // A refused connection to a TLS server is a "Connection error during SSL handshake".
  if (termination === 'SC' && serverError.includes('SSL') && !serverError.startsWith('Connection error'))
    return { reason: 'ServerTLSFailed', detail: describeTlsError(serverError, line.serverTlsError) };
  const reasons: Readonly<Record<string, Reason>> = reasonsByTermination;
  return { reason: reasons[termination] ?? reasons[termination.charAt(0)] ?? 'InternalError' };
}

/** @param openSslError such as `error:0A0000C1:SSL routines::no shared cipher` */
function describeTlsError(haproxyError: string, openSslError: string | undefined): string {
  return openSslError === undefined ? haproxyError : `${haproxyError}: ${openSslError.split(':').at(-1)}`;
}

/** Returns why a rule of HAProxy has denied a request or rejected a connection. A rejected connection has no status. */
function findRejection({ status, target, host, method }: LogLine): Reason {
  if (status === '403') return 'ClientNotAllowed';
  if (status === '404') return 'NoRoute';
  // `backendFullSuffix` is appended to the target by the rule that limits the number of open requests.
  if (status === '503' || target?.endsWith(backendFullSuffix) === true) return 'TooManyOpenRequests';
  if (status === '421') return 'MisdirectedRequest';
  if (status !== undefined || method !== undefined || host === undefined) return 'InvalidRequest';
  // A rejected connection that had a backend has it as its target. The name of a backend is `b` and a number.
  return target?.startsWith('b') ? 'InvalidBackend' : 'NoRoute';
}
