/**
 * ipvs: the kernel's table of virtual services and real servers.
 *
 * Implements the IPVS generic netlink family: its codec, the client that reads the table and applies operations, the
 * scheduler probe, timeouts and sync daemons, and the cheap reader of /proc/net/ip_vs. A returned table is always
 * complete. Operations are upserts that work from any earlier state, a rejected one does not stop the others, and the
 * table is never flushed. `plan` decides which entries should exist.
 */
export { IpvsClient, type IpvsClientOptions } from './client.ts';
export type { OperationOutcome } from './retry-rejected.ts';
export { splitForReadv, readConnectionTable, type ReadConnectionTable } from './connection-table.ts';
export { readHashBits, readHashBucketCount, recommendedHashBits } from './hash-bits.ts';
export * from './pure.ts';
