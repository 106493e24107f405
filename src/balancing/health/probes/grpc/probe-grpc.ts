import type * as Http2 from 'node:http2';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { createRequire } from 'node:module';
import type { Duplex } from 'node:stream';
import { misconfiguredProbe, type ProbeFunction, type ProbeEnvironment } from '../attempt.ts';
import {
  encodeGrpcHealthRequest,
  maxGrpcResponseBytes,
  grpcHealthPath,
  checkGrpcHealthResponse,
} from './grpc-codec.ts';
import { failed, failedWithStatus, passed, type ProbeOutcome } from '../../policy/outcome.ts';
import type { ProbeSpecOf, Target } from '../../probe-spec.ts';
import { StreamAttempt, type ProbeConnection } from '../stream-attempt.ts';
import { prepareTls, startTls } from '../tls.ts';

/** Limits the memory that a server can make this process use. */
const sessionLimits = {
  settings: { enablePush: false, maxHeaderListSize: 8 * 1024, initialWindowSize: 16 * 1024 },
  maxSessionMemory: 1,
  maxHeaderListPairs: 64,
  maxReservedRemoteStreams: 0,
  maxOutstandingPings: 1,
  maxOutstandingSettings: 4,
  maxSessionInvalidFrames: 10,
} as const;

/** Values of grpc-status (google.rpc.Code). */
const statusOk = 0;
const statusNotFound = 5;

export function prepareGrpc(spec: ProbeSpecOf<'grpc'>, environment: ProbeEnvironment): ProbeFunction {
  const tls = spec.tls && prepareTls(spec.tls, ['h2']);
  if (spec.tls !== undefined && tls === undefined) return misconfiguredProbe;
  const request = Buffer.from(encodeGrpcHealthRequest(spec.settings.service));
  return (target, timeoutMs, onOutcome) =>
    new StreamAttempt({
      target,
      timeoutMs,
      environment,
      onOutcome,
      onConnect: (connection) => {
        if (tls === undefined) return exchange(connection, connection.socket, target, request);
        startTls(connection, target, tls, ({ socket, certificateEndsMs }) => {
          const finish = (outcome: ProbeOutcome) =>
            connection.finish(outcome.kind === 'passed' ? { ...outcome, certificateEndsMs } : outcome);
          if (socket.alpnProtocol !== 'h2') return finish(failed('TlsFailed'));
          exchange({ ...connection, finish }, socket, target, request);
        });
      },
    });
}

function exchange(connection: ProbeConnection, socket: Duplex, target: Target, request: Buffer): void {
  const { finish } = connection;
  const scheme = socket === connection.socket ? 'http' : 'https';
  const host = target.ip.includes(':') ? `[${target.ip}]` : target.ip;
  const session = loadHttp2().connect(`${scheme}://${host}:${target.port}`, {
    ...sessionLimits,
    createConnection: () => socket,
  });
  connection.onEnd(() => destroyQuietly(session));
  session.on('error', () => finish(failed('AnswerMalformed')));
  session.once('close', () => finish(failed('ClosedEarly')));
  const stream = session.request({
    ':method': 'POST',
    ':path': grpcHealthPath,
    'content-type': 'application/grpc',
    te: 'trailers',
    'user-agent': 'lvs-operator',
  });
  readResponse(stream, finish);
  stream.end(request);
}

/** Loaded on the first connection, so that a director without gRPC checks starts sooner. */
function loadHttp2(): typeof Http2 {
  return createRequire(import.meta.url)('node:http2') as typeof Http2;
}

function readResponse(stream: ClientHttp2Stream, finish: (outcome: ProbeOutcome) => void): void {
  const frames: Buffer[] = [];
  let total = 0;
  let status: number | undefined;
  const readStatus = (headers: IncomingHttpHeaders) => {
    const text = headers['grpc-status'];
    if (typeof text === 'string' && /^\d{1,2}$/.test(text)) status = Number(text);
  };
  stream.on('response', (headers) => {
    if (headers[':status'] !== 200) finish(failedWithStatus(`HTTP ${Number(headers[':status'])}`));
    else readStatus(headers);
  });
  stream.on('trailers', readStatus);
  stream.on('data', (bytes: Buffer) => {
    total += bytes.length;
    if (total > maxGrpcResponseBytes) finish(failed('AnswerTooLarge'));
    else frames.push(bytes);
  });
  stream.on('error', () => finish(failed('AnswerMalformed')));
  stream.once('end', () => {
    if (status === undefined) return finish(failed('AnswerMalformed'));
    if (status === statusNotFound) return finish(failed('ServiceUnknown'));
    if (status !== statusOk) return finish(failedWithStatus(`grpc-status ${status}`));
    const reason = checkGrpcHealthResponse(Buffer.concat(frames));
    finish(reason === undefined ? passed : failed(reason));
  });
}

function destroyQuietly(session: ClientHttp2Session): void {
  session.removeAllListeners();
  session.on('error', () => {});
  session.destroy();
}
