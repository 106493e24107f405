import { totalmem } from 'node:os';
import { readText } from '#runtime';

/** The file descriptors reserved for listeners, pipes and logs. */
const reservedDescriptors = 1000;
/** The most memory that a busy connection with TLS was measured to take. */
const connectionBytes = 95 * 1024;

/**
 * Returns how many busy connections fit into three quarters of the memory, in whole hundreds.
 * @param memoryBytes by default that of the host, or the limit of our cgroup, which HAProxy inherits
 */
export function maxConnectionsForMemory(
  memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity),
): number {
  return Math.max(Math.floor((memoryBytes * 0.75) / connectionBytes / 100), 1) * 100;
}

/**
 * HAProxy needs two file descriptors per connection, and fails to start if it may not open that many.
 * @param limits the text of /proc/PID/limits. All containers of a pod have the same limits.
 * @returns the hard open file limit, if it is too low for that many connections
 */
export function findLowFileLimit(
  connections: number,
  limits = readText('/proc/self/limits'),
): number | undefined {
  const limit = parseFileLimit(limits);
  return limit < 2 * connections + reservedDescriptors ? limit : undefined;
}

/**
 * Divides the hard limit of open files. Each connection needs two file descriptors. Of those that remain, HAProxy gets
 * at most half as `extraFiles`, for HTTP/2 requests and requests to authorization servers. The rest stays free for the
 * sockets of many listeners.
 * @param maxConnections undefined if HAProxy takes as many as the limit allows
 * @returns how many connections HAProxy can hold at once (an estimate without `maxConnections`), and `extraFiles`
 */
export function divideFileLimit(
  maxConnections: number | undefined,
  limits = readText('/proc/self/limits'),
): { readonly expectedConnections: number; readonly extraFiles: number } {
  const limit = parseFileLimit(limits);
  if (maxConnections === undefined) return { expectedConnections: Math.floor(limit * 0.45), extraFiles: 0 };
  const left = Math.max(0, limit - 2 * maxConnections - reservedDescriptors);
  return {
    expectedConnections: maxConnections,
    extraFiles: Math.min(3 * maxConnections, Math.floor(left / 2)),
  };
}

function parseFileLimit(limits = ''): number {
  return Number(/^Max open files +\S+ +(\d+)/m.exec(limits)?.[1] ?? Infinity);
}
