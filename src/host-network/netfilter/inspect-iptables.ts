import { loadLibc } from '../../netlink/index.ts';
import { IptablesCommands } from './iptables-commands.ts';
import { Netfilter } from './netfilter.ts';
import { openRuleChangeProbe, type NetfilterBackend } from './rule-change-probe.ts';
import { runCommand, startCommand, type RunCommand } from './run-command.ts';

export interface IptablesInspection {
  /** The backend that a director would try first. */
  readonly backend: NetfilterBackend;
  /** Whether the host has the commands of that backend. */
  readonly isInstalled: boolean;
  /** The backends that hold any rule. Without CAP_NET_ADMIN, none is seen. */
  readonly backendsWithRules: readonly NetfilterBackend[];
  /** Default-deny tables of nftables, which iptables does not show. */
  readonly firewalls: readonly string[];
}

/**
 * Looks at the host's iptables as a director does at its start, without changing a rule or loading a table.
 * @param hasNftables whether the kernel has loaded nf_tables. If not, it has no rules, and reading them would load it.
 */
export function inspectIptables(wanted: NetfilterBackend | 'auto', hasNftables: boolean): IptablesInspection {
  const probe = openRuleChangeProbe({ libc: loadLibc() });
  try {
    const { hostBackend } = new IptablesCommands({ run: runCommand, start: startCommand, probe });
    const readsNftables = new RegExp(`tables${hostBackend === 'nft' ? '' : '-nft'}-save$`);
    const run: RunCommand = (command, args) =>
      !hasNftables && readsNftables.test(command)
        ? { status: 0, stdout: '', stderr: '' }
        : runCommand(command, args);
    const commands = new IptablesCommands({ run, start: startCommand, probe });
    const { backend } = new Netfilter({ run, probe, backend: wanted });
    return {
      backend,
      isInstalled:
        commands.has(backend) || (backend === hostBackend && run('iptables', ['--version']).status === 0),
      backendsWithRules: (['legacy', 'nft'] as const).filter((each) => commands.hasRules(each)),
      firewalls: probe.listFirewalls(),
    };
  } finally {
    probe.close();
  }
}
