import type { DirectorConfiguration } from '#api';
import { hasSameFields, type Logger } from '#base';
import { listSettingWarnings, type SettingFacts } from '#failover';
import { nodePathAddress, nodePathDevices, type ObservedAddress } from '#host-network';
import type { ProblemStatus } from '../source/desired-source.ts';

/**
 * Returns a warning for each failover setting that does not take effect as it is written. Without `facts` about the
 * host, it finds only what is wrong on every host.
 */
export function findSettingProblems(
  { failover }: DirectorConfiguration,
  facts?: SettingFacts,
): readonly ProblemStatus[] {
  const warnings = failover === undefined ? [] : listSettingWarnings(failover, facts);
  return warnings.map((warning) => ({ ...warning, object: undefined, severity: 'warning' }));
}

/**
 * Warns if another program has put an address on the director's own macvlan devices, `lvs-in` and `lvs-out`. A network
 * manager that runs DHCP on them also routes through them, which fails because ARP is off there.
 */
function findManagedDevices(addresses: readonly ObservedAddress[]): readonly ProblemStatus[] {
  return Object.values(nodePathDevices).flatMap((name) => {
    const foreign = addresses.find(
      ({ ip, device }) => device === name && ip !== nodePathAddress && !ip.startsWith('fe80:'),
    );
    if (foreign === undefined) return [];
    const message =
      `Another program has put ${foreign.ip} on ${name}, which can break the connections of this node. Tell the ` +
      'network manager to leave lvs* alone: for systemd-networkd, by a .network file with Unmanaged=yes.';
    return { where: name, object: undefined, severity: 'warning', reason: 'DeviceManaged', message };
  });
}

/**
 * The warning for `nf_conntrack_tcp_loose=0`. The director does not change that sysctl, because SYNPROXY and other
 * defences against floods rely on it.
 */
const strictConntrack: ProblemStatus = {
  where: 'failover',
  object: undefined,
  severity: 'warning',
  reason: 'StrictConntrack',
  message:
    'Open NAT connections can hang when their VIP moves to this director: net.netfilter.nf_conntrack_tcp_loose is 0, ' +
    'so the firewall drops their packets as invalid. Set it to 1.',
};

interface HostFacts extends SettingFacts {
  /** Whether conntrack would drop the packets of open connections that move here from another director. */
  readonly dropsMovedConnections: boolean;
  readonly podNetworkProblems?: readonly ProblemStatus[];
}

/** Checks the director's configuration against its host, and logs each new problem. */
export class SettingsMonitor {
  readonly #configuration: DirectorConfiguration;
  readonly #logger: Logger;
  #problems: readonly ProblemStatus[] = [];
  #facts = {};

  constructor(configuration: DirectorConfiguration, logger: Logger) {
    this.#configuration = configuration;
    this.#logger = logger;
  }

  check(facts: HostFacts): readonly ProblemStatus[] {
    if (hasSameFields(this.#facts, facts)) return this.#problems;
    this.#facts = facts;
    const known = new Set(this.#problems.map(({ message }) => message));
    this.#problems = [
      ...findSettingProblems(this.#configuration, facts),
      ...findManagedDevices(facts.addresses),
      ...(facts.dropsMovedConnections ? [strictConntrack] : []),
      ...(facts.podNetworkProblems ?? []),
    ];
    for (const { where, reason, message } of this.#problems)
      if (!known.has(message)) this.#logger.warn(message, { reason, at: where });
    return this.#problems;
  }
}
