import { backendOf, otherFirewall } from '#director';
import { inspectIptables, warnOfUnreadableTable, type NetfilterBackend } from '#host-network';
import { checkFirewall } from './check-firewall.ts';
import { unseenModules } from './check-kernel.ts';
import { error, ok, skipped, warning, type Outcome } from './finding.ts';
import { findAbsentModules, findModule } from './kernel-modules.ts';
import { readRunningStatus } from './running-status.ts';
import { canAdminister, type Subject } from './subject.ts';

/** The matches and targets of `host-network/rules`. */
const extensions =
  'tcpudp addrtype connmark conntrack ipvs mac mark multiport nat owner CT MASQUERADE NFQUEUE TCPMSS'
    .split(' ')
    .map((name) => `xt_${name}`);

export const modulesOfBackend: Readonly<Record<NetfilterBackend, readonly string[]>> = {
  legacy: ['iptable_filter', 'iptable_mangle', 'iptable_nat', 'iptable_raw', 'ipt_REJECT', ...extensions],
  nft: ['nf_tables', 'nft_compat', 'nft_chain_nat', 'ipt_REJECT', ...extensions],
};

export function checkIptables(subject: Subject): readonly Outcome[] {
  const { configuration } = subject;
  if (configuration.netfilter === 'Off') return [ok('The configuration turns iptables rules off.')];
  const inspection = inspectIptables(
    backendOf(configuration),
    // Without modprobe, as in a container, a built-in nf_tables is unknown.
    ['loaded', 'unknown'].includes(findModule('nf_tables')),
  );
  const { backend, isInstalled, firewalls, otherFirewalls, unreadableTables } = inspection;
  if (!isInstalled)
    return [
      error(
        `iptables${configuration.netfilter === 'Auto' ? '' : `-${backend}`} is not installed.`,
        'Install the package iptables, or set "netfilter: Off" in the director configuration.',
      ),
    ];
  const outcomes = [checkModules(backend, configuration.netfilter === 'Auto')];
  if (!canAdminister(subject))
    outcomes.push(
      skipped('The rules of this host were not read. They can change the choice of the backend.'),
    );
  const other = otherFirewalls?.backend;
  if (other !== undefined)
    outcomes.push(
      warning(
        `iptables-${other} has rules too. A packet must pass both backends, and the director admits it in only one.`,
        `Look at "iptables-${other}-save". Move those rules to iptables-${backend}, or let them admit the VIPs.`,
      ),
    );
  if (firewalls.length > 0 && !seesNoBlockedClients(subject))
    outcomes.push(
      warning(
        `nftables "${firewalls.join('", "')}" drop by default, which the director's rules cannot override.`,
        'Open the ports of the services there, for example with "firewall-cmd --add-port=80/tcp". For failover, also admit the other directors.',
      ),
    );
  const ofTables = unreadableTables
    .map(warnOfUnreadableTable)
    .map(({ message, remedy }) => warning(message, remedy));
  return [...outcomes, ...ofTables, ...checkFirewall(subject, inspection)];
}

function seesNoBlockedClients({ stateDirectory }: Subject): boolean {
  return (
    readRunningStatus(stateDirectory).value?.conditions.every(({ reason }) => reason !== otherFirewall) ===
    true
  );
}

/** @param mayFallBack whether the director tries the other backend when the kernel refuses a rule */
function checkModules(backend: NetfilterBackend, mayFallBack: boolean): Outcome {
  const { absent, isKnown, remedy } = findAbsentModules(modulesOfBackend[backend]);
  const choice = `The director uses iptables-${backend}.`;
  if (!isKnown) return { ...unseenModules, message: `${choice} ${unseenModules.message}` };
  if (absent.length === 0) return ok(choice);
  const lack = `The kernel cannot load ${absent.join(', ')}`;
  const other = backend === 'nft' ? 'legacy' : 'nft';
  const isOtherWhole = findAbsentModules(modulesOfBackend[other]).absent.length === 0;
  if (isOtherWhole && mayFallBack) return ok(`${lack}, so the director falls back to iptables-${other}.`);
  return warning(
    `${choice} ${lack}, so some rules would be refused.`,
    isOtherWhole ? `${remedy} Or set "netfilter: Auto" in the director configuration.` : remedy,
  );
}
