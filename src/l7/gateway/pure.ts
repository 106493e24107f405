/** The part of `gateway` that pure code may import: certificates, host names, paths, schedulers and targets. */
export { isForListener } from './certificate-remarks.ts';
export { hostsAbove, sharedHostnames } from './hostnames.ts';
export { countSegments, normalizePath, prefixOf } from './paths.ts';
export { findWinner } from './tls-targets.ts';
export {
  hasIdleShares,
  idleShares,
  isOfConnections,
  keepsClients,
  requestFields,
  requestSchedulers,
} from './request-policy.ts';
export { shadowedAdvice } from './route-conditions.ts';
