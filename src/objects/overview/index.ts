/**
 * overview: the read-only model of a host or a cluster that `status`, `inspect` and `ui` show.
 *
 * It has the types of the model, and the functions that join and sum its parts. It decides nothing: states and reasons
 * are those that directors and the controller report. It needs no Node.js and no package, so a browser can run it.
 */
export {
  formatStatsArguments,
  parseDirectorStats,
  type DirectorStats,
  type StatsQuery,
} from './director-stats.ts';
export type { OverviewQuery, OverviewSource } from './overview-source.ts';
export type {
  BackendOverview,
  BackendPod,
  DirectorOverview,
  ExplainedState,
  MissingData,
  ListenerOverview,
  ListenerSetOverview,
  Overview,
  OverviewEvent,
  PoolOverview,
  ReportedProblem,
  RealServerOverview,
  Responses,
  RouteOverview,
  ServerCounts,
  ServerHealthOverview,
  ServiceOnDirector,
  ServiceOverview,
  State,
  Traffic,
} from './overview.ts';
export { isDueToMissingCertificate } from './closed-ports.ts';
export { finishOverview } from './finish-overview.ts';
export { findService, isGatewayAttachmentKind, isMeantToServe, isRouteKind } from './objects.ts';
export { groupProblems, type ProblemGroup } from './problem-groups.ts';
export { pollOverview } from './poll-overview.ts';
export { formatPrintableJson, printable, printableLines } from './printable.ts';
export {
  formatErrorShare,
  formatResponses,
  withBackendResponses,
  withResponses,
  type ListenerResponses,
} from './responses.ts';
export { compareStates, sumRealServers, sumTraffic, type SummedRealServer } from './sums.ts';
export { formatRoleWithReason } from './describe-director.ts';
export { describeForwarding, describeServingProof } from './describe-service.ts';
export { ipOf, withStats } from './with-stats.ts';
export {
  joinConnections,
  parseConnectionList,
  resolveFilter,
  searchLimits,
  type Connection,
  type ConnectionFilter,
  type ConnectionList,
  type ConnectionQuery,
} from './connections.ts';
