/**
 * gateway: attaches routes to the listeners of a Gateway, and resolves their references.
 *
 * It holds the Gateway API's rules for protocols, ports, hostnames, namespaces and ReferenceGrants. The controller
 * reports the results in statuses and L7 switches serve by them, so both must use this code. The same objects give the
 * same result, and nothing is read or written.
 */
export {
  attach,
  isOfIngress,
  isListenerSet,
  refersTo,
  writtenKindOf,
  type Attachment,
  type IngressRoute,
  type ServedRoute,
} from './attachment.ts';
export { attachRoutes, withoutExcess, type AttachedListener } from './attached-listeners.ts';
export {
  findTlsPolicy,
  validateTlsPolicy,
  type ProblemOfCaCertificates,
  type TlsCondition,
} from './backend-tls.ts';
export { findBackends, remarksOnAppProtocols, type Backend, type BackendWorld } from './backends.ts';
export { remarksOnCertificate } from './certificate-remarks.ts';
export { endsTls, findCertificateRefs, type CertificateRights } from './certificates.ts';
export {
  claimsHosts,
  lacksPublicAddress,
  validateListeners,
  findSnatRemedy,
  keepsClientAddresses,
  methodOf,
  needsSwitch,
  portNameOf,
  type ValidatedListener,
  type ListenerRules,
} from './listeners.ts';
export { commonHostnames } from './hostnames.ts';
export { findIngressClass, ingressController, ingressIndexes, listIngressRoutes } from './ingress-classes.ts';
export { isServedDespite, reportIngresses, type IngressReport } from './ingress-reports.ts';
export { translateIngress } from './ingress-routes.ts';
export { rejectProxySenders, type Surroundings } from './proxy-protocol.ts';
export { countingFields, limitsOfSwitches } from './request-policy.ts';
export { backendsReady, shadowedAdvice, shadowedType } from './route-conditions.ts';
export {
  findBorrowers,
  findExcess,
  holdsPlace,
  isEdited,
  surelyFit,
  usageOf,
  type Excess,
  type GatewayRoutes,
  type GatewayUsage,
} from './route-limits.ts';
export { addSizes, measureRoutes, takesAllPaths, type RouteSize } from './route-size.ts';
export { findShadowed } from './shadowed-routes.ts';
export { findWinner } from './tls-targets.ts';
export { findClientCaRefs, findOwnCertificateRef, validationOf } from './client-certificates.ts';
export { listenerSetOutline, withListenerSets } from './listener-sets.ts';
export { joinIngresses } from './ingress-ranks.ts';
export { withExcessClosed } from './closed-routes.ts';
export { describeMissingPasswords, listPasswordSecrets, mostPasswordSecrets } from './ingress-passwords.ts';
