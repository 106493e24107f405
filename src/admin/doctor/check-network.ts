import { formatCidr } from '#base';
import { computeUplinks, findSettingProblems, requireDirectorAddresses } from '#director';
import { findVrrpInterface, assertSameNetwork } from '#failover';
import {
  openHostNetwork,
  vipAddressProtocol,
  type DefaultRoute,
  type ObservedAddress,
  type ObservedLink,
} from '#host-network';
import { checkManagerSettings } from './check-managers.ts';
import { listForeignProcesses } from './check-programs.ts';
import { ok, outcomeOfError, warning, type CheckOutcome } from './finding.ts';
import type { CheckContext } from './check-context.ts';

export interface Network {
  readonly links: readonly ObservedLink[];
  /** The host's own addresses, without our VIPs. */
  readonly addresses: readonly ObservedAddress[];
  readonly defaultRoutes: readonly DefaultRoute[];
}

/** Needs no privileges. @throws LvsError LVS_LIBC_UNAVAILABLE, LVS_NETLINK_SOCKET */
export function observeNetwork(): Network {
  const hostNetwork = openHostNetwork();
  try {
    const addresses = hostNetwork
      .observeAddresses()
      .filter(({ protocol }) => protocol !== vipAddressProtocol);
    return {
      links: hostNetwork.observeLinks(),
      addresses,
      defaultRoutes: hostNetwork.routes.listRoutes().defaultRoutes,
    };
  } finally {
    hostNetwork.close();
  }
}

/** @throws LvsError LVS_LINK_MISSING */
export function checkUplinks({ configuration }: CheckContext, { links, addresses }: Network): CheckOutcome {
  const uplinks = computeUplinks(links, addresses, configuration);
  if (uplinks.length === 0)
    return warning(
      'No interface is up and has a subnet, so no VIP can be announced.',
      'Configure the network, or list the interfaces under "uplinks" in the director configuration.',
    );
  return ok(
    `${uplinks.map(({ name, subnets }) => `${name} (${subnets.map(formatCidr).join(', ')})`).join(', ')}.`,
  );
}

export function checkNetworkManagers(
  { configuration }: CheckContext,
  { links, addresses }: Network,
): readonly CheckOutcome[] {
  // The address of a Gateway can be on an interface that is not a configured uplink, so all possible uplinks are
  // checked.
  const uplinks = computeUplinks(links, addresses, { ...configuration, uplinks: undefined }).map(
    ({ name }) => name,
  );
  uplinks.push(...(configuration.uplinks ?? []).map((uplink) => uplink.interface));
  return checkManagerSettings({
    links,
    uplinks: [...new Set(uplinks)],
    processes: listForeignProcesses(),
    root: '',
  });
}

/** @throws LvsError LVS_CONFIG_INVALID */
export function checkFailover(
  { configuration, resources }: CheckContext,
  { addresses }: Network,
): readonly CheckOutcome[] {
  const directors = requireDirectorAddresses(configuration);
  if (directors === undefined) return [ok('Not configured. This director serves alone.')];
  const vrrpInterface = findVrrpInterface(directors, addresses);
  const addressPools = resources?.addressPools ?? [];
  const outcomes = [
    ok(`VRRP runs on ${vrrpInterface.device}, from ${vrrpInterface.ip}.`),
    ...findSettingProblems(configuration, { addresses, addressPools, lacksElection: false }).map(
      ({ where, message }) => warning(message, `Correct ${where} in the director configuration.`),
    ),
  ];
  try {
    assertSameNetwork(directors, vrrpInterface);
    return outcomes;
  } catch (thrown) {
    // This is only a warning, because directors may be in different networks if all VIPs are routed.
    const outcome = outcomeOfError(thrown);
    return [...outcomes, outcome.status === 'ok' ? outcome : { ...outcome, status: 'warning' }];
  }
}
