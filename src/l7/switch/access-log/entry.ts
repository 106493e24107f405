import { tryParseNumber, type IpAddress } from '#base';
import { hasExternalAuth } from '../configuration/external-auth.ts';
import { drainedBackendMarker, type LogLine } from '../configuration/log-format.ts';
import type { DesiredSwitchState } from '../desired/desired-state.ts';
import { formatSocket } from '../desired/server-choice.ts';
import { findCause, type Reason } from './reasons.ts';

/**
 * What the numbers and tags in HAProxy's log lines stand for. `allocations` says which backend occupies each numbered
 * `backend` section of the configuration.
 */
export type LogNames = Pick<DesiredSwitchState, 'configuration' | 'allocations' | 'rules'>;

/** The keys of a log line. Those without a value are omitted. */
export type AccessEntry = Readonly<Record<string, string | number | undefined>> & {
  readonly reason: Reason | undefined;
};

/**
 * Turns a line from HAProxy into a log entry with names. Returns undefined for a connection that was handed over to
 * another listener, which logs it.
 * @param earlierRules recently removed rules, because a request may end after its rule was removed
 */
export function describeRequest(
  line: LogLine,
  names: LogNames | undefined,
  earlierRules?: LogNames['rules'],
): AccessEntry | undefined {
  const { client, forwardedFor = client, serverAddress, serverPort } = line;
  // Backend sections are named `b1`, `b2` and so on, and frontends `l1`, `l2`.
  const backend = line.backend?.startsWith('b')
    ? names?.allocations[Number(line.backend.slice(1)) - 1]
    : undefined;
  // A backend with an empty name hands connections over to another listener.
  if (backend?.name === '') return undefined;
  // The target has the form `BACKEND@TAG@TENANT`, where the tag identifies the rule.
  const tag = line.target?.split('@')[1] ?? '';
  const rule = names?.rules.get(tag) ?? earlierRules?.get(tag);
  // These are the configuration lines of the backend section, which show what it does with a request.
  const { lines = [] } = backend ?? {};
  const cause = findCause(line, {
    ownResponse: / string "(.*)\\n"$/.exec(lines.at(-1) ?? '')?.[1],
    hasAuth: hasExternalAuth(lines),
    isDrained: lines.includes(drainedBackendMarker),
  });
  // HAProxy notes 400 or 503 for a client that has left before any response.
  const isAbandoned = cause?.reason === 'ClientClosed' && line.responseMs === undefined;
  return {
    client: forwardedFor,
    proxy: forwardedFor === client ? undefined : client,
    method: line.method,
    host: line.host?.replace(/^.*@/, ''),
    // An absolute URI may have a user and a password, and a path parameter a session, as in `;jsessionid=`.
    path: line.uri?.replace(/^[^/]+\/\/[^/]*|^[^/]*@/, '').replaceAll(/;[^/]*/g, ';'),
    protocol: line.major === '2' ? 'HTTP/2' : line.protocol,
    status: isAbandoned ? undefined : tryParseNumber(line.status) || undefined,
    reason: cause?.reason,
    detail: cause?.detail,
    listener: names?.configuration.listeners[Number.parseInt(line.frontend?.slice(1) ?? '', 10) - 1]?.name,
    route: rule?.route,
    rule: rule?.index,
    backend: backend?.name,
    server: serverAddress && formatSocket(serverAddress as IpAddress, Number(serverPort)),
    retries: tryParseNumber(line.retries) || undefined,
    bytes: tryParseNumber(line.bytes),
    connectMs: tryParseNumber(line.connectMs),
    responseMs: tryParseNumber(line.responseMs),
    totalMs: tryParseNumber(line.totalMs),
    termination: line.termination === '--' ? undefined : line.termination,
  };
}
