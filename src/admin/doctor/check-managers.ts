import { globSync } from 'node:fs';
import { basename } from 'node:path';
import { nodePathDevices, ringTunnel, routedVipDevice, type ObservedLink } from '#host-network';
import { readText } from '#runtime';
import { ok, warning, type CheckOutcome } from './finding.ts';

export interface ManagedHost {
  readonly links: readonly Pick<ObservedLink, 'index' | 'name'>[];
  /** The interfaces that can get VIPs. */
  readonly uplinks: readonly string[];
  /** The names of running programs, which the kernel cuts to 15 characters. */
  readonly processes: readonly string[];
  /** The prefix of the paths of the host's files. It is empty except in tests. */
  readonly root: string;
}

/** The interfaces that the director creates. */
const ownDevices: readonly string[] = [routedVipDevice, ringTunnel.device, ...Object.values(nodePathDevices)];
/** The folders of systemd's configuration. A file in a later folder hides one of the same name in an earlier folder. */
const systemdFolders = ['/usr/lib', '/usr/local/lib', '/run', '/etc'].map((folder) => `${folder}/systemd`);
const foreignRouteSettings = ['ManageForeignRoutes', 'ManageForeignRoutingPolicyRules'];

/**
 * Checks whether a network manager (systemd-networkd, NetworkManager or ifupdown) would remove the director's
 * addresses, routes or interfaces, and names the settings that prevent it.
 */
export function checkManagerSettings(host: ManagedHost): readonly CheckOutcome[] {
  const outcomes = [
    ...(host.processes.includes('systemd-network') ? checkNetworkd(host) : []),
    ...(host.processes.includes('NetworkManager') ? [checkNetworkManager(host)] : []),
    ...checkIfupdown(host),
  ];
  return outcomes.length > 0 ? outcomes : [ok('No network manager was found.')];
}

function checkNetworkd({ links, uplinks, root }: ManagedHost): readonly CheckOutcome[] {
  const managed = links.flatMap(({ index, name }) => {
    const file = readSetting(readText(`${root}/run/systemd/netif/links/${index}`), 'NETWORK_FILE');
    return file === '' ? [] : { name, file };
  });
  const outcomes = managed.flatMap(({ name, file }) => {
    if (ownDevices.includes(name))
      return warning(
        `systemd-networkd configures the director's interface ${name}, by ${file}.`,
        'Put "[Match]", "Name=lvs0 lvs-*", "[Link]" and "Unmanaged=yes" into /etc/systemd/network/00-lvs-operator.network.',
      );
    const unit = `network/${basename(file)}`;
    // KeepConfiguration=static is not enough: networkd would still remove the VIPs that VRRP shares, because they have
    // a lifetime.
    const isKept = /^(yes|true|on|1)$/i.test(readSetting(readUnit(root, unit), 'KeepConfiguration'));
    if (isKept || !uplinks.includes(name)) return [];
    return warning(
      `systemd-networkd removes the VIPs from ${name} when it restarts, until the director restores them.`,
      `Put "[Network]" and "KeepConfiguration=yes" into /etc/systemd/${unit}.d/lvs-operator.conf.`,
    );
  });
  const settings = readUnit(root, 'networkd.conf');
  const missing = foreignRouteSettings.filter(
    (key) => !/^(no|false|off|0)$/i.test(readSetting(settings, key)),
  );
  if (managed.length > 0 && missing.length > 0)
    outcomes.push(
      warning(
        'systemd-networkd removes the routes or policy rules of the director when it restarts.',
        `Put "[Network]" and ${missing.map((key) => `"${key}=no"`).join(' and ')} into /etc/systemd/networkd.conf.d/lvs-operator.conf.`,
      ),
    );
  return outcomes.length > 0
    ? outcomes
    : [ok("systemd-networkd leaves the director's addresses, routes and interfaces alone.")];
}

function checkNetworkManager({ links, uplinks, root }: ManagedHost): CheckOutcome {
  const managed = links
    .filter(
      ({ index }) =>
        readSetting(readText(`${root}/run/NetworkManager/devices/${index}`), 'managed') === 'true',
    )
    .map(({ name }) => name);
  const managedOwnDevices = managed.filter((name) => ownDevices.includes(name));
  if (managedOwnDevices.length > 0)
    return warning(
      `NetworkManager may apply a profile to the director's ${managedOwnDevices.join(', ')}.`,
      'Put "[keyfile]" and "unmanaged-devices+=interface-name:lvs0;interface-name:lvs-*" into /etc/NetworkManager/conf.d/lvs-operator.conf.',
    );
  const names = managed.filter((name) => uplinks.includes(name)).join(', ');
  if (names === '') return ok('NetworkManager manages no uplink.');
  return ok(
    `NetworkManager manages ${names}. Only "unmanaged-devices" keeps it off the VIPs, so drain this director before "nmcli connection up".`,
  );
}

function checkIfupdown({ uplinks, root }: ManagedHost): readonly CheckOutcome[] {
  const state = readText(`${root}/run/network/ifstate`);
  const names = uplinks.filter((name) => readSetting(state, name) !== '').join(', ');
  return names === '' ? [] : [ok(`ifupdown manages ${names}, and needs no setting.`)];
}

/** Reads a file of systemd together with its drop-ins, in the order in which they apply. */
function readUnit(root: string, name: string): string {
  const paths = systemdFolders.map((folder) => `${root}${folder}/${name}`);
  const dropIns = new Map(
    paths.flatMap((path) => globSync(`${path}.d/*.conf`)).map((file) => [basename(file), readText(file)]),
  );
  const main = paths.map((path) => readText(path)).findLast((text) => text !== undefined);
  return [main, ...[...dropIns.keys()].toSorted().map((file) => dropIns.get(file))].join('\n');
}

/** @returns the last value of `KEY=VALUE`, or an empty text */
function readSetting(text: string | undefined, key: string): string {
  const lines = (text ?? '').split('\n').map((line) => line.split('=').map((part) => part.trim()));
  return lines.findLast(([name]) => name === key)?.[1] ?? '';
}
