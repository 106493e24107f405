import type { ProbeSpec } from '../probe-spec.ts';

/**
 * The fixed list of reasons for a failed probe. Apart from the status code, nothing else about a response leaves this
 * folder, so no text that a server sent reaches a status, an event or a log. CVE-2020-8555 was such a leak.
 */
export const failureReasons = {
  ConnectTimeout: 'no connection in time',
  AnswerTimeout: 'connected, but the response was not complete in time',
  ConnectionRefused: 'the port is closed',
  ConnectionReset: 'the connection was reset',
  HostUnreachable: 'the network reports that the host cannot be reached',
  NoRoute: 'this director has no route to the host',
  ConnectFailed: 'the connection could not be made',
  ClosedEarly: 'the connection was closed before the response was complete',
  AnswerTooLarge: 'the response was larger than a probe reads',
  AnswerMalformed: 'the response does not follow the protocol',
  AnswerUnexpected: 'the response is not the expected one',
  StatusUnexpected: 'the status is not one of the expected ones',
  BodyUnexpected: 'the body does not match',
  NotServing: 'the server reports that it is not serving',
  ServiceUnknown: 'the server does not know the gRPC service',
  TlsFailed: 'the TLS handshake failed',
  CertificateUntrusted: 'no trusted CA has signed the certificate',
  CertificateExpired: 'the certificate has expired or is not yet valid',
  CertificateNameMismatch: 'the certificate is for another name',
  ScriptFailed: 'the script has failed',
  ScriptTimeout: 'the script did not end in time',
} as const;
export type FailureReason = keyof typeof failureReasons;

const decliningReasons: ReadonlySet<FailureReason | undefined> = new Set([
  'AnswerUnexpected',
  'StatusUnexpected',
  'BodyUnexpected',
  'NotServing',
  'ScriptFailed',
] as const);

/** Whether the server has responded, but has said that it should get no clients, as a database replica does. */
export function isDecliningClients(reason: FailureReason | undefined): boolean {
  return decliningReasons.has(reason);
}

/** These probes have no handshake, so a timeout does not show that their request has left the host. */
const datagramTypes: ReadonlySet<ProbeSpec['type']> = new Set(['udp', 'dns', 'icmp']);

/** Whether a probe has timed out without any packet from its server. */
export function isSilence(type: ProbeSpec['type'], reason: FailureReason | undefined): boolean {
  return reason === 'ConnectTimeout' || (reason === 'AnswerTimeout' && datagramTypes.has(type));
}

/**
 * The failures in which no packet of the server may have arrived. Scripts are among them, because an exit status does
 * not tell whether the script has reached the server.
 */
const unreachedReasons: ReadonlySet<FailureReason | undefined> = new Set([
  'HostUnreachable',
  'NoRoute',
  'ConnectFailed',
  'ScriptFailed',
  'ScriptTimeout',
] as const);

/**
 * Whether the director's own network may have caused a failure. A response or a refused connection proves that the
 * network works.
 */
export function mayBeNetworkFault(type: ProbeSpec['type'], reason: FailureReason | undefined): boolean {
  return isSilence(type, reason) || unreachedReasons.has(reason);
}

/**
 * The reasons for a void probe, which counts neither as a success nor as a failure. It reveals nothing about its
 * server, because the cause is on this host.
 */
export const voidReasons = {
  ProberLate: 'the prober was blocked, such as by a lack of CPU, while it waited for the response',
  LocalResources: 'this host had no descriptor, port, conntrack entry or memory left for the probe',
  TargetForbidden: 'this address is never probed',
  Misconfigured:
    'the health check cannot be used, such as one with an unreadable certificate or a refused script',
} as const;
export type VoidReason = keyof typeof voidReasons;

export type ProbeOutcome =
  | {
      readonly kind: 'passed';
      /** When the server's certificate expires, in wall-clock time. Set only with TLS. */
      readonly certificateEndsMs?: number | undefined;
      /** The weight that a script gives the server, in place of the configured one. */
      readonly weight?: number | undefined;
    }
  | {
      readonly kind: 'failed';
      readonly reason: FailureReason;
      /**
       * The unexpected status, such as `404` or `NXDOMAIN`. The text is made here; only a number in it comes from the
       * server.
       */
      readonly status?: string | undefined;
    }
  | { readonly kind: 'void'; readonly reason: VoidReason };

export const passed: ProbeOutcome = { kind: 'passed' };

export function failed(reason: FailureReason): ProbeOutcome {
  return { kind: 'failed', reason };
}

export function failedWithStatus(status: string): ProbeOutcome {
  return { kind: 'failed', reason: 'StatusUnexpected', status };
}

export function voidOutcome(reason: VoidReason): ProbeOutcome {
  return { kind: 'void', reason };
}
