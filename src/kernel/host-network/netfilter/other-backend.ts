import { isLvsError, keepIfEqual } from '#base';
import type { InputFirewalls, OtherFirewalls } from '../firewall/catch-alls.ts';
import { isSameRuleTables, parseSavedRules } from '../rules/saved-rules.ts';
import { ipFamilies, noTables, type FamilyTables, type IptablesCommands } from './iptables-commands.ts';
import type { NetfilterBackend, RuleChangeProbe } from './rule-change-probe.ts';
import type { CommandSteps } from './run-command.ts';

/**
 * The iptables backend (legacy or nft) that a director does not use. It is watched for a firewall that we cannot open,
 * and cleared of the rules that an earlier director has left there. A method that returns `CommandSteps` is a generator
 * that yields the iptables commands for its caller to run.
 */
export class UnusedIptablesBackend {
  readonly #backend: NetfilterBackend;
  readonly #commands: IptablesCommands;
  readonly #probe: RuleChangeProbe;
  #hasOwnRules: boolean | undefined;
  #firewalls: OtherFirewalls | undefined;
  #fingerprint: string | undefined;

  constructor(backend: NetfilterBackend, commands: IptablesCommands, probe: RuleChangeProbe) {
    this.#backend = backend;
    this.#commands = commands;
    this.#probe = probe;
  }

  /** Its firewalls, or undefined if none denies any client. The object keeps its identity while unchanged. */
  get firewalls(): OtherFirewalls | undefined {
    return this.#firewalls;
  }

  /**
   * Whether this backend has rules of ours, which is checked once. An earlier director may have used this backend,
   * since the choice depends on the configuration, the host's iptables and the host's firewall. Its leftover rules
   * would keep rejecting and marking packets, and no cleanup would find them.
   */
  hasOwnRules(): boolean {
    if (this.#hasOwnRules === undefined) {
      this.#fingerprint = this.#probe.fingerprint(this.#backend);
      const tables = this.#read();
      this.#noteFirewalls(tables);
      this.#hasOwnRules = ipFamilies.some((family) => !isSameRuleTables(tables[family], noTables[family]));
    }
    return this.#hasOwnRules;
  }

  *removeOwnRules(): CommandSteps<void> {
    // Read again, because the whole removal fails if another program has changed the rules since.
    yield* this.#commands.write(this.#backend, noTables, this.#read());
    this.#hasOwnRules = false;
    this.#noteFirewalls(this.#read());
  }

  /** Reads the firewall again if any rule may have changed. */
  *refresh(): CommandSteps<void> {
    const fingerprint = this.#probe.fingerprint(this.#backend);
    if (fingerprint === this.#fingerprint) return;
    try {
      const { IPv4, IPv6 } = yield* this.#commands.save(this.#backend, ipFamilies, 'filter');
      this.#noteFirewalls({ IPv4: parseSavedRules(IPv4), IPv6: parseSavedRules(IPv6) });
      this.#fingerprint = fingerprint;
    } catch (error) {
      if (!isLvsError(error, 'LVS_NETFILTER_UNAVAILABLE')) throw error;
    }
  }

  #noteFirewalls(tables: FamilyTables): void {
    const firewalls = listInputFirewalls(tables);
    const found = Object.values(firewalls).some(Boolean) ? { backend: this.#backend, firewalls } : undefined;
    this.#firewalls = keepIfEqual<OtherFirewalls | undefined>(this.#firewalls, found);
  }

  #read(): FamilyTables {
    try {
      return this.#commands.read(this.#backend);
    } catch (error) {
      // A kernel without that backend has no rules in it.
      if (isLvsError(error, 'LVS_NETFILTER_UNAVAILABLE')) return noTables;
      throw error;
    }
  }
}

export function listInputFirewalls({ IPv4, IPv6 }: FamilyTables): InputFirewalls {
  return { IPv4: IPv4.get('filter')?.firewall, IPv6: IPv6.get('filter')?.firewall };
}
