import type { IpAddress } from '#base';
import { lifetimeSeconds } from './addresses/address-lifetimes.ts';
import { ConnectionSync } from './connections/connection-sync.ts';
import type { FailoverOptions } from './failover.ts';
import { Handover } from './vrrp/handover.ts';
import { readInstances } from './keepalived/keepalived-configuration.ts';
import { KeepalivedProcess } from './keepalived/keepalived-process.ts';
import { limitRoutedVips } from './addresses/routed-addresses.ts';
import { listAddresses, toBinding } from './vrrp/vrrp-instances.ts';

export type Heir = 'Director' | 'OtherProgram' | 'None';

/**
 * Tears down what an earlier director set up, once the configuration no longer has `failover`.
 * @param heir who goes on serving the addresses for which this host is the master
 * @returns the addresses that are left to another program, which has `lifetimeSeconds` to add them
 */
export function endFailover(
  { stateDirectory, clock, keepalived, syncDaemons, link }: Omit<FailoverOptions, 'configuration'>,
  heir: Heir,
): readonly IpAddress[] {
  const process = new KeepalivedProcess(stateDirectory, clock, keepalived);
  const wasInUse = process.configuration !== undefined;
  const bindings = listAddresses(readInstances(process.configuration ?? '')).map(toBinding);
  const handover = new Handover(link, clock);
  const stop = (): void => process.stop();
  let left: readonly IpAddress[] = [];
  if (heir === 'None' || bindings.length === 0) stop();
  else if (heir === 'Director') handover.takeFromKeepalived(bindings, stop);
  else left = handover.leaveToSuccessor(bindings, stop, lifetimeSeconds);
  if (heir !== 'Director') process.removeStalePidFiles();
  // The routed VIPs become permanent, because their lifetimes will no longer be renewed.
  if (wasInUse) limitRoutedVips(link, undefined);
  link.keepLocalRoutes([]);
  new ConnectionSync(syncDaemons, stateDirectory).end();
  return left;
}
