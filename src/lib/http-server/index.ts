/**
 * http-server: the HTTP server of a director, controller or L7 switch.
 *
 * It provides the limits, certificate, access control and liveness check, and other folders add pages. Liveness depends
 * on nothing outside the process. Memory and connections are bounded, whatever clients do. If the port is taken, the
 * process runs without the server and retries.
 */
export { directorAudience } from './access-review.ts';
export { healthPage, type HealthCheck } from './health-page.ts';
export { isLoopback, parseListenAddress, type ListenAddress } from './listen-address.ts';
export { openEndpoint, type HttpEndpoint } from './open-endpoint.ts';
export {
  makeEndpointSecurity,
  openProcessEndpoint,
  type EndpointSecurity,
  type ProcessEndpointOptions,
} from './process-endpoint.ts';
export type { Page, PageResponse } from './page.ts';
export { sendResponse, textResponse } from './send-response.ts';
export { makeCertificate } from './self-signed-certificate.ts';
