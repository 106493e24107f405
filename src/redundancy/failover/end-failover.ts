import type { IpAddress } from '#base';
import { vipLifetimeSeconds } from './addresses/address-lifetimes.ts';
import { ConnectionSync } from './connections/connection-sync.ts';
import type { FailoverOptions } from './failover.ts';
import { Handover } from './vrrp/handover.ts';
import { readInstances } from './keepalived/keepalived-configuration.ts';
import { KeepalivedProcess } from './keepalived/keepalived-process.ts';
import { setRoutedVipLifetimes } from './addresses/routed-addresses.ts';
import { listInstanceAddresses, toBinding } from './vrrp/vrrp-instances.ts';

/** Who serves the VIPs after failover has ended: this director by itself, another VRRP daemon, or nobody. */
export type Successor = 'Director' | 'OtherProgram' | 'None';

/**
 * Tears down what an earlier director process set up, once the configuration no longer has `failover`.
 * @param successor who goes on serving the addresses for which this host is the master
 * @returns the addresses that are left to another program, which has `vipLifetimeSeconds` to add them before they expire
 */
export function endFailover(
  { stateDirectory, clock, keepalived, syncDaemons, hostNetwork }: Omit<FailoverOptions, 'configuration'>,
  successor: Successor,
): readonly IpAddress[] {
  const process = new KeepalivedProcess(stateDirectory, clock, keepalived);
  const wasInUse = process.configuration !== undefined;
  const bindings = listInstanceAddresses(readInstances(process.configuration ?? '')).map(toBinding);
  // keepalived removes its addresses when it exits. The handover keeps them on this host for the successor.
  const handover = new Handover(hostNetwork, clock);
  const stop = (): void => process.stop();
  let leftToOtherProgram: readonly IpAddress[] = [];
  if (successor === 'None' || bindings.length === 0) stop();
  else if (successor === 'Director') handover.takeFromKeepalived(bindings, stop);
  else leftToOtherProgram = handover.leaveToSuccessor(bindings, stop, vipLifetimeSeconds);
  if (successor !== 'Director') process.removeStalePidFiles();
  // The routed VIPs become permanent, because their lifetimes will no longer be renewed.
  if (wasInUse) setRoutedVipLifetimes(hostNetwork, undefined);
  // Removes the local routes that let the host accept the packets of VIPs which no device has.
  hostNetwork.keepLocalRoutes([]);
  new ConnectionSync(syncDaemons, stateDirectory).end();
  return leftToOtherProgram;
}
