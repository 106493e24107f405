import { iptablesBackendOf, otherFirewallReason } from '#director';
import { inspectIptables, warnOfUnreadableTable, type NetfilterBackend } from '#host-network';
import { checkFirewall } from './check-firewall.ts';
import { modulesNotFound } from './check-kernel.ts';
import { error, ok, skipped, warning, type CheckOutcome } from './finding.ts';
import { findAbsentModules, findModule } from './kernel-modules.ts';
import { readRunningStatus } from './running-status.ts';
import { hasNetAdmin, type CheckContext } from './check-context.ts';

/** The matches and targets of `host-network/rules`. */
const extensions =
  'tcpudp addrtype connmark conntrack ipvs mac mark multiport nat owner CT MASQUERADE NFQUEUE TCPMSS'
    .split(' ')
    .map((name) => `xt_${name}`);

export const modulesOfBackend: Readonly<Record<NetfilterBackend, readonly string[]>> = {
  legacy: ['iptable_filter', 'iptable_mangle', 'iptable_nat', 'iptable_raw', 'ipt_REJECT', ...extensions],
  nft: ['nf_tables', 'nft_compat', 'nft_chain_nat', 'ipt_REJECT', ...extensions],
};

export function checkIptables(context: CheckContext): readonly CheckOutcome[] {
  const { configuration } = context;
  if (configuration.netfilter === 'Off') return [ok('The configuration turns iptables rules off.')];
  const inspection = inspectIptables(
    iptablesBackendOf(configuration),
    // Without modprobe, as in a container, a built-in nf_tables is unknown.
    ['loaded', 'unknown'].includes(findModule('nf_tables')),
  );
  // `firewalls` are nftables chains that drop by default. `otherFirewalls` are the rules in the iptables backend that
  // the director does not use.
  const { backend, isInstalled, firewalls, otherFirewalls, unreadableTables } = inspection;
  if (!isInstalled)
    return [
      error(
        `iptables${configuration.netfilter === 'Auto' ? '' : `-${backend}`} is not installed.`,
        'Install the package iptables, or set "netfilter: Off" in the director configuration.',
      ),
    ];
  const outcomes = [checkModules(backend, configuration.netfilter === 'Auto')];
  if (!hasNetAdmin(context))
    outcomes.push(
      skipped('The rules of this host were not read. They can change the choice of the backend.'),
    );
  const otherBackend = otherFirewalls?.backend;
  if (otherBackend !== undefined)
    outcomes.push(
      warning(
        `iptables-${otherBackend} has rules too. A packet must pass both backends, and the director admits it in only one.`,
        `Look at "iptables-${otherBackend}-save". Move those rules to iptables-${backend}, or let them admit the VIPs.`,
      ),
    );
  if (firewalls.length > 0 && !directorSeesNoBlocking(context))
    outcomes.push(
      warning(
        `nftables "${firewalls.join('", "')}" drop by default, which the director's rules cannot override.`,
        'Open the ports of the services there, for example with "firewall-cmd --add-port=80/tcp". For failover, also admit the other directors.',
      ),
    );
  const tableWarnings = unreadableTables
    .map(warnOfUnreadableTable)
    .map(({ message, remedy }) => warning(message, remedy));
  return [...outcomes, ...tableWarnings, ...checkFirewall(context, inspection)];
}

/** Whether a director runs, and none of its conditions says that another firewall blocks clients. */
function directorSeesNoBlocking({ stateDirectory }: CheckContext): boolean {
  return (
    readRunningStatus(stateDirectory).value?.conditions.every(
      ({ reason }) => reason !== otherFirewallReason,
    ) === true
  );
}

/**
 * Checks that the kernel can load the modules of an iptables backend.
 * @param mayFallBack whether the director tries the other backend when the kernel rejects a rule
 */
function checkModules(backend: NetfilterBackend, mayFallBack: boolean): CheckOutcome {
  const { absent, isKnown, remedy } = findAbsentModules(modulesOfBackend[backend]);
  const choice = `The director uses iptables-${backend}.`;
  if (!isKnown) return { ...modulesNotFound, message: `${choice} ${modulesNotFound.message}` };
  if (absent.length === 0) return ok(choice);
  const missingModulesText = `The kernel cannot load ${absent.join(', ')}`;
  const other = backend === 'nft' ? 'legacy' : 'nft';
  const isOtherComplete = findAbsentModules(modulesOfBackend[other]).absent.length === 0;
  if (isOtherComplete && mayFallBack)
    return ok(`${missingModulesText}, so the director falls back to iptables-${other}.`);
  return warning(
    `${choice} ${missingModulesText}, so some rules would be refused.`,
    isOtherComplete ? `${remedy} Or set "netfilter: Auto" in the director configuration.` : remedy,
  );
}
