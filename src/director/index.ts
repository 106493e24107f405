/**
 * director: the process that runs IPVS on a node.
 *
 * It contains the reconcile loop (observe → plan → apply), the ledger of the entries that this director has created on
 * its host, the sources of the desired state (a manifest folder or a cluster), the status, and the tools for preview,
 * validation and cleanup. The ledger is written before the kernel, the kernel keeps forwarding after a stop or a crash,
 * and one rejected change never blocks another. All decisions are left to the pure functions of `plan`.
 */
export { describeHashRemedy, nearlyFullShare } from './evidence/capacity.ts';
export { recommendConntrackLimit } from './host/conntrack-limit.ts';
export { computeUplinks } from './host/facts.ts';
export { iptablesBackendOf } from './host/open-host.ts';
export { findSettingProblems } from './host/settings-monitor.ts';
export { extendUplinkHistory, emptyUplinkHistory } from './host/uplink-history.ts';
export { cleanUp } from './loop/clean-up.ts';
export { previewCluster, previewManifests, type PreviewOptions } from './loop/preview.ts';
export { runClusterDirector } from './run-cluster-director.ts';
export { requireDirectorAddresses, runDirector, type RunningDirector } from './run-director.ts';
export { awaitRestart, runStopHooks, type StopHooks } from './scripts/stop-hooks.ts';
export { peekLedger } from './state/ledger.ts';
export { describeStatus } from './stats/describe-status.ts';
export {
  otherFirewallReason,
  type DirectorCondition,
  type DirectorStatus,
} from './status/director-status.ts';
export {
  clientsFailingReason,
  conntrackFullReason,
  isEvidenceReason,
  notObservedReason,
} from './status/evidence-status.ts';
export { readPidNamespace } from './status/pid-namespace.ts';
export { planWithoutHost, validateManifests } from './validate.ts';
export { statusFormat } from './status/status-format.ts';
