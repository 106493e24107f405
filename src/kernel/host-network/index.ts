/**
 * host-network: the host's network configuration around the IPVS table.
 *
 * Manages VIPs (on `lvs0` or on an uplink), their announcement by ARP and neighbour discovery, the iptables rules in
 * our own chains, and sysctls. It also re-exports `pure.ts`. Every change is idempotent and applied only where
 * something differs. No address, chain or rule of another program is changed, and polling every second costs a few
 * system calls. The caller decides the desired state.
 */
export { openHostNetwork, type HostNetwork } from './host-network.ts';
export { openNodeTunnel } from './node-tunnel.ts';
export { isContention } from './netfilter/iptables-commands.ts';
export { WriteQueue } from './netfilter/write-queue.ts';
export { inspectIptables } from './netfilter/inspect-iptables.ts';
export type { NetfilterBackend } from './netfilter/rule-change-probe.ts';
export { openRoutingWatch } from './routes/routing-watch.ts';
export { runCommand, startCommand, type CommandResult, type RunCommand } from './netfilter/run-command.ts';
export type { ConntrackTable } from './netfilter/conntrack-table.ts';
export { SysctlFolder } from './sysctl.ts';
export * from './pure.ts';
export { tunnelHardwareAddress } from './routes/ring-routes.ts';
export { RingSets } from './netfilter/ring-sets.ts';
export type { RingEntry } from './own-tables/ring-chains.ts';
export { makeJoiningRing } from './rules/ring-rules.ts';
export { ringStates, type RingState } from './rules/ring-transitions.ts';
export { findAdoptable } from './adoption.ts';
export { nodePathAddress } from './routes/node-paths.ts';
export { nodePathDevices } from './types.ts';
export type { Tuple } from './netfilter/conntrack-codec.ts';
