/** The part of `gateway` that pure code may import: certificates, host names, paths, schedulers and targets. */
export { isForListener } from './certificate-warnings.ts';
export { matchingHostPatterns, intersectHostnames } from './hostnames.ts';
export { countSegments, normalizePath, prefixOf } from './paths.ts';
export { findConflictWinner } from './tls-targets.ts';
export {
  hasIneffectiveWeights,
  ineffectiveWeightsMessage,
  isConnectionPolicyField,
  selectsByHash,
  requestFields,
  requestSchedulers,
} from './request-policy.ts';
export { shadowedAdvice } from './route-conditions.ts';
