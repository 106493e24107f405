/**
 * netlink: the interface to the kernel.
 *
 * Provides the libc calls (only libc.ts loads koffi, at first use), sockets, synchronous transactions (`request`,
 * `dump`, `batch`), multicast monitors and generic netlink family lookup, and re-exports the pure codec. Nothing
 * blocks, and a dump is complete or an error. Every errno becomes an LvsError with the kernel's name for the operation,
 * and a failed transaction leaves nothing behind. It knows no specific netlink family.
 */
export { dumpInBackground, dumpInParts } from './background-dump.ts';
export {
  NetlinkConnection,
  defaultBatchSize,
  type NetlinkConnectionOptions,
  type NetlinkCounters,
  type NetlinkRequest,
  type NetlinkRequests,
} from './connection.ts';
export { resolveGenericFamily } from './family.ts';
export { loadLibc, returnFreedMemory, type Libc } from './libc.ts';
export { NetlinkMonitor } from './monitor.ts';
export { NetlinkSocket, inNetns } from './socket.ts';
export * from './pure.ts';
