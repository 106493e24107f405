/** The part of `gateway` that pure code may import: certificates, host names, paths, schedulers and targets. */
export { isForListener, remarksOnCertificate } from './certificate-remarks.ts';
export { commonHostnames, hostsAbove, sharedHostnames } from './hostnames.ts';
export { countSegments, normalizePath, prefixOf, prefixesOf } from './paths.ts';
export { findPolicyOf, findWinner } from './tls-targets.ts';
export {
  hasIdleShares,
  idleShares,
  isOfConnections,
  keepsClients,
  requestFields,
  requestSchedulers,
} from './request-policy.ts';
export { shadowedAdvice } from './route-conditions.ts';
