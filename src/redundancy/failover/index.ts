/**
 * failover: decides which of several directors holds the VIPs.
 *
 * It runs keepalived, which elects a VRRP master and adds the VIPs to its interfaces. The rest of the director can act
 * as if it had bound them itself. This folder knows nothing about services: it only receives addresses and hands them
 * to keepalived.
 */
export { formatVips, isInPool } from './keepalived/address-groups.ts';
export { endFailover, type Successor } from './end-failover.ts';
export { Failover, type ElectionHealth, type FailoverOptions, type FailoverState } from './failover.ts';
export { findVrrpInterface, assertSameNetwork } from './keepalived/keepalived-configuration.ts';
export { findKeepalived, keepalivedVersion } from './keepalived/keepalived-process.ts';
export { listSettingWarnings, type SettingFacts } from './keepalived/setting-warnings.ts';
export type { UnfitReason } from './keepalived/priority.ts';
export type { VipBinder } from './addresses/shared-vips.ts';
export type { SharedVipChange } from './keepalived/sharing.ts';
export type { RepairGate } from './repair-gate.ts';
