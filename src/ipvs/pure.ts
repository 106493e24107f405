/**
 * ipvs, the pure half: the words for the kernel's IPVS table.
 *
 * Owns keys, configurations and statistics of virtual services and real servers, the operations that change them, the
 * service flags, and the cheap reader of /proc/net/ip_vs. Promises that equality looks at key and configuration alone
 * and that formatted keys are stable (they are written to the ledger). Refuses sockets: those are behind `index.ts`.
 */
export { hasOwnerFlag, ownerFlag, schedulerFlags, serviceFlags } from './proc/service-flags.ts';
export type { SchedulerFlag } from './proc/service-flags.ts';
export {
  formatAddressAndPort,
  formatRealServerKey,
  formatVirtualServiceKey,
  isSameRealServerConfig,
  isSameRealServers,
  isSameVirtualServiceConfig,
} from './types.ts';
export type {
  ConnectionCounts,
  ForwardingMethod,
  IpvsInfo,
  IpvsOperation,
  IpvsTable,
  IpvsTimeouts,
  KernelForwardingMethod,
  ObservedRealServer,
  ObservedVirtualService,
  Protocol,
  RealServerConfig,
  RealServerKey,
  SyncDaemon,
  SyncDaemonState,
  TrafficStats,
  Tunnel,
  TunnelChecksum,
  TunnelType,
  VirtualServiceConfig,
  VirtualServiceKey,
} from './types.ts';
export { predictTableFingerprint } from './proc/predict-fingerprint.ts';
export type { TableChange } from './proc/predict-fingerprint.ts';
export { ipvsTableFingerprint } from './proc/proc-table.ts';
export { countHalfOpen, readTotalConnections } from './proc/half-open.ts';
export { countOwnConnections } from './proc/own-connections.ts';
export { readProcConnections } from './proc/proc-connections.ts';
export type { ProcConnections } from './proc/proc-connections.ts';
export { procServiceName } from './proc/proc-names.ts';
export { virtualServiceFamily } from './codec/virtual-service-codec.ts';
