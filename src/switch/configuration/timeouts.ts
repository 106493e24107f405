import type { HttpRouteRule } from '../../api/index.ts';

/** How long a stream of gRPC may be silent. */
export const streamTimeout = '1h';
/** The line of a backend that has streams. */
export const forStreams = `timeout server ${streamTimeout}`;

const unitMs = { h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;
/** For "0s", no limit. HAProxy takes no more than 24 days. */
const foreverMs = 24 * 86_400_000;
const connectMs = 5000;

/** How long a server may take to begin its answer. After that the client gets 504. */
export function formatTimeouts(timeouts: HttpRouteRule['timeouts']): readonly string[] {
  const given = [timeouts?.request, timeouts?.backendRequest].flatMap((text) =>
    text === undefined ? [] : [parseDuration(text) || foreverMs],
  );
  if (given.length === 0) return [];
  const ms = Math.min(...given, foreverMs);
  return [`timeout server ${ms}ms`, `timeout connect ${Math.min(ms, connectMs)}ms`];
}

/** `1m30s` in milliseconds. */
function parseDuration(text: string): number {
  return [...text.matchAll(/(\d+)(ms|h|m|s)/g)].reduce(
    (sum, [, count, unit]) => sum + Number(count) * unitMs[unit as keyof typeof unitMs],
    0,
  );
}
