import { LvsError, type IpFamily } from '../../base/index.ts';
import type { CommandResult, RunCommand, StartCommand } from './run-command.ts';
import type { NetfilterBackend, RuleChangeProbe } from './rule-change-probe.ts';
import { findDenyingChains, needsTrackedPeers } from '../host-firewall.ts';
import type { HostChain } from '../types.ts';
import { ownChainPattern, type RuleTables, type TableName } from '../rules/rule-tables.ts';
import { formatRestore, parseSavedRules } from '../rules/saved-rules.ts';

export const ipFamilies = ['IPv4', 'IPv6'] as const;

/** Our part of the tables of both families. */
export interface FamilyTables extends Readonly<Record<IpFamily, RuleTables>> {
  /** The chains in which foreign rules deny packets; undefined if that was not read. */
  readonly denyingChains?: readonly HostChain[];
  /** Whether foreign rules would reject VRRP or sync without conntrack; undefined if that was not read. */
  readonly needsTrackedPeers?: boolean;
}

export const noTables: FamilyTables = { IPv4: new Map(), IPv6: new Map() };

/** Seconds that iptables waits for another program that holds the xtables lock. */
const lockWaitSeconds = '5';

export interface IptablesCommandsOptions {
  readonly run: RunCommand;
  readonly start: StartCommand;
  readonly probe: RuleChangeProbe;
}

/** The host's iptables commands, by backend (legacy or nft) and family. Most hosts have both backends. */
export class IptablesCommands {
  readonly #run: RunCommand;
  readonly #start: StartCommand;
  readonly #probe: RuleChangeProbe;
  #hostBackend: NetfilterBackend | undefined;

  constructor({ run, start, probe }: IptablesCommandsOptions) {
    this.#run = run;
    this.#start = start;
    this.#probe = probe;
  }

  /** The backend of plain `iptables` on this host. Versions before 1.8 have only legacy and print no backend. */
  get hostBackend(): NetfilterBackend {
    if (this.#hostBackend === undefined) {
      const { stdout } = this.#run('iptables', ['--version']);
      this.#hostBackend = stdout.includes('nf_tables') ? 'nft' : 'legacy';
    }
    return this.#hostBackend;
  }

  /** Whether a backend has any rule, ours or foreign. */
  hasRules(backend: NetfilterBackend): boolean {
    return ipFamilies.some(
      (family) =>
        this.#hasTables(backend, family) &&
        /^-A /m.test(this.#run(this.#command(backend, family, 'save'), []).stdout),
    );
  }

  /** @throws LvsError LVS_NETFILTER_UNAVAILABLE */
  read(backend: NetfilterBackend): FamilyTables {
    const readFamily = (family: IpFamily): string => {
      if (!this.#hasTables(backend, family)) return '';
      const command = this.#command(backend, family, 'save');
      return savedText(command, this.#run(command, []));
    };
    return this.#parse(readFamily('IPv4'), readFamily('IPv6'));
  }

  /**
   * Reads the chains with these names from one table. Other tables are skipped, because Services can have thousands of
   * rules there.
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  readChains(backend: NetfilterBackend, table: TableName, names: RegExp): FamilyTables {
    const readFamily = (family: IpFamily): RuleTables => {
      if (backend === 'legacy' && !this.#probe.listLegacyTables(family).includes(table)) return new Map();
      const command = this.#command(backend, family, 'save');
      return parseSavedRules(savedText(command, this.#run(command, ['-t', table])), names);
    };
    return { IPv4: readFamily('IPv4'), IPv6: readFamily('IPv6') };
  }

  /** Like `read`, but does not block the event loop. */
  async fetch(backend: NetfilterBackend): Promise<FamilyTables> {
    const fetchFamily = async (family: IpFamily): Promise<string> => {
      if (!this.#hasTables(backend, family)) return '';
      const command = this.#command(backend, family, 'save');
      return savedText(command, await this.#start(command, []));
    };
    return this.#parse(...(await Promise.all([fetchFamily('IPv4'), fetchFamily('IPv6')])));
  }

  /**
   * Turns `observed` into `desired`, each table in one commit. Where they are equal nothing is run.
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  replace(backend: NetfilterBackend, desired: FamilyTables, observed: FamilyTables): void {
    for (const family of ipFamilies) {
      const input = formatRestore(desired[family], observed[family]);
      if (input === undefined) continue;
      const result = this.restore(backend, family, input);
      if (result.status !== 0) throw netfilterError(this.#command(backend, family, 'restore'), result);
    }
  }

  /** Runs `iptables-restore --noflush`, which changes only what the input names. */
  restore(backend: NetfilterBackend, family: IpFamily, input: string): CommandResult {
    return this.#run(this.#command(backend, family, 'restore'), ['-w', lockWaitSeconds, '--noflush'], input);
  }

  /** Whether the host has the commands of a backend. */
  has(backend: NetfilterBackend): boolean {
    return this.#run(`iptables-${backend}-restore`, ['--version']).status === 0;
  }

  #parse(ipv4: string, ipv6: string): FamilyTables {
    const isOwn = (chain: string): boolean => ownChainPattern.test(chain);
    const denying = (family: IpFamily, text: string): readonly HostChain[] =>
      findDenyingChains(text, isOwn).map((name) => `${family} ${name}` as const);
    const proxied = this.#probe.listKubeProxyTables().map((family) => `${family} PREROUTING` as const);
    return {
      IPv4: parseSavedRules(ipv4),
      IPv6: parseSavedRules(ipv6),
      denyingChains: [...new Set([...denying('IPv4', ipv4), ...denying('IPv6', ipv6), ...proxied])],
      needsTrackedPeers: [ipv4, ipv6].some((text) => needsTrackedPeers(text, isOwn)),
    };
  }

  /** The legacy `iptables-save` prints only tables that are in use, so without any it need not run. */
  #hasTables(backend: NetfilterBackend, family: IpFamily): boolean {
    return backend !== 'legacy' || this.#probe.listLegacyTables(family).length > 0;
  }

  /** Hosts with both backends have `iptables-legacy-save`. A host with only one has just `iptables-save`. */
  #command(backend: NetfilterBackend, family: IpFamily, verb: 'save' | 'restore'): string {
    const suffix = backend === this.hostBackend ? '' : `-${backend}`;
    return `${family === 'IPv4' ? 'iptables' : 'ip6tables'}${suffix}-${verb}`;
  }
}

/** @throws LvsError LVS_NETFILTER_UNAVAILABLE */
function savedText(command: string, result: CommandResult): string {
  // A command that does not exist cannot have written any rules.
  if (result.status === undefined) return '';
  if (result.status !== 0) throw netfilterError(command, result);
  return result.stdout;
}

function netfilterError(command: string, result: CommandResult): LvsError {
  if (result.status === undefined) {
    return new LvsError('LVS_NETFILTER_UNAVAILABLE', `The command ${command} does not exist on this host.`, {
      operation: command,
      hint: 'Install the package iptables; it is needed for the default reject rule, firewall marks and SNAT.',
    });
  }
  const said = result.stderr.trim().split('\n').slice(0, 3).join('; ').slice(0, 400);
  return new LvsError(
    'LVS_NETFILTER_UNAVAILABLE',
    `${command} failed with status ${result.status}${said === '' ? '' : `: ${said}`}.`,
    { operation: command, hint: adviseOn(said) },
  );
}

function adviseOn(said: string): string {
  if (/permission denied|not permitted/i.test(said)) return 'Run as root or with CAP_NET_ADMIN.';
  if (said.includes('ETIMEDOUT'))
    return 'It took too long. Give the director more CPU, and check that no other program holds the xtables lock.';
  return 'Check that the kernel has the netfilter modules that the message names (nft_compat, xt_multiport, xt_ipvs, xt_conntrack, xt_TCPMSS, xt_MASQUERADE, xt_CT, xt_addrtype, xt_owner), or choose the other iptables backend in the director configuration. On RHEL 10, the modules are in the package kernel-modules-extra.';
}
