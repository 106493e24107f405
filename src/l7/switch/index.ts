/**
 * switch: the L7 switch, which routes HTTP requests to real servers according to the routes of the Gateway API.
 *
 * It turns objects into a running HAProxy, and manages its configuration, process and socket. Guarantees:
 * - The files always hold a complete state, which a new process can take over.
 * - HAProxy keeps running when this process exits.
 * - One invalid route affects no other.
 * - No user text can change the meaning of the configuration.
 *
 * It handles neither addresses nor packets, because the director forwards connections to it.
 */
export type { ListenerStats } from './describe-listeners.ts';
export type { RouteExplanation, RouteQuery } from './desired/explain-request.ts';
export { explainInFolder } from './explain-folder.ts';
export { switchFolderOf } from './haproxy/files.ts';
export { oldHaproxyWarning, readHaproxyVersion } from './haproxy/haproxy-version.ts';
export { stopHaproxyGracefully } from './finish-haproxy.ts';
export { openSwitchEndpoint } from './switch-endpoint.ts';
export { correctIfHaproxyGone, readReport, type SwitchProblem, type SwitchReport } from './switch-report.ts';
export { runSwitch, type RunningSwitch } from './run-switch.ts';
export { translateFolder } from './folder/translate-folder.ts';
export { previewSwitch } from './preview-switch.ts';
export { validateRoutes } from './validate-routes.ts';
