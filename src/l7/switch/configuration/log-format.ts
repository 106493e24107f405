/** The line that HAProxy sends for a request or connection, and its parser. */
import { createHash } from 'node:crypto';
import type { Listener, ProcessSettings } from './listener.ts';

/**
 * The fields in HAProxy's log format. Whatever a client controls is in base64, so that it cannot end a field. Query
 * strings are cut off, and never leave HAProxy.
 */
const fields = {
  client: '%ci',
  // The client as a trusted proxy reports it.
  forwardedFor: '%[var(txn.client)]',
  frontend: '%f',
  backend: '%b',
  // The name of HAProxy's entry for the server.
  slot: '%s',
  // The chosen backend and rule, as `BACKEND@TAG@TENANT`. TAG is a short name of the rule, and TENANT a short name of
  // the rule's namespace.
  target: '%[var(txn.to)]',
  serverAddress: '%si',
  serverPort: '%sp',
  termination: '%ts',
  retries: '%rc',
  bytes: '%B',
  connectMs: '%Tc',
  clientError: '%[fc_err_str,base64]',
  clientTlsError: '%[ssl_fc_err_str,base64]',
  serverError: '%[bc_err_str,base64]',
  serverTlsError: '%[ssl_bc_err_str,base64]',
  host: '%[capture.req.hdr(0),base64]',
  totalMs: '%Ta',
  responseMs: '%Tr',
  status: '%ST',
  method: '%[capture.req.method,base64]',
  uri: '%[capture.req.uri,field(1,?),base64]',
  // This says HTTP/1.1 for HTTP/2 too, so `major` has the client's HTTP version.
  protocol: '%[capture.req.ver]',
  major: '%[fc_http_major]',
} as const;

type Field = keyof typeof fields;
/** A field is undefined if HAProxy has no value. */
export type LogLine = Readonly<Partial<Record<Field, string>>>;

/** The fields of a frontend that routes TLS connections. `txn.asked` holds the SNI. */
const connectionFields: Readonly<Record<Field, string>> = {
  ...fields,
  host: '%[var(txn.asked),bytes(0,255),base64]',
  totalMs: '%Tt',
  responseMs: '-',
  status: '-',
  method: '-',
  uri: '-',
  protocol: '-',
  major: '-',
};

/** Returns the logging directives of a frontend. */
export function formatLogging(
  { routesBy }: Listener,
  { log, handOverKey }: ProcessSettings,
): readonly string[] {
  if (log === undefined) return [];
  const format = Object.values(routesBy === 'Request' ? fields : connectionFields).join(' ');
  const line = `"${logToken(handOverKey)} ${format}"`;
  return [
    `log 127.0.0.1:${log.port} len 4096 format raw local0`,
    `log-format ${line}`,
    `error-log-format ${line}`,
    // A director's health check is a connection without data.
    'option dontlognull',
    // HAProxy then formats no line for a successful request. It counts a response by `http-request return` as a
    // success, and one by `http-request deny` as an error.
    ...(log.hasAll ? [] : ['option dontlog-normal']),
    ...(routesBy === 'Request' ? ['capture request header host len 255'] : []),
  ];
}

/**
 * Returns the first word of each log line, without which the line is ignored. It is derived from `handOverKey`, the
 * secret of this HAProxy, so other programs of the host cannot forge lines. It is also derived from the fields, so
 * lines of old workers with another format are not misread.
 */
export function logToken(handOverKey: string): string {
  return createHash('sha256')
    .update(JSON.stringify([handOverKey, fields]))
    .digest('hex')
    .slice(0, 16);
}

const layout = Object.entries(fields).map(([name, format]) => ({
  name,
  isEncoded: format.includes('base64'),
}));

/** Returns undefined for a line without the token. */
export function parseLogLine(text: string, token: string): LogLine | undefined {
  const [first, ...words] = text.trimEnd().split(' ');
  if (first !== token) return undefined;
  const line: Record<string, string> = {};
  for (const [index, { name, isEncoded }] of layout.entries()) {
    const word = words[index] ?? '-';
    if (word !== '-' && word !== '-1') line[name] = isEncoded ? decode(word) : word;
  }
  return line;
}

/** Bytes other than printable ASCII are percent-encoded, so that none reaches a terminal. */
function decode(word: string): string {
  return Buffer.from(word, 'base64')
    .toString('latin1')
    .replaceAll(/[^ -~]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`);
}

/** Finds the log's port in a configuration. */
export function findLogPort(configuration: string): number | undefined {
  const port = /^ {2}log 127\.0\.0\.1:(\d+) /m.exec(configuration)?.[1];
  return port === undefined ? undefined : Number(port);
}

/**
 * A comment line that marks the backend that responds when all servers are drained. The log needs it, because an
 * invalid gRPC backend also responds with 503.
 */
export const drainedBackendMarker = '# NoReadyServer';
