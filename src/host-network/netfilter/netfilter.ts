import { compareText, isLvsError } from '../../base/index.ts';
import { IptablesCommands, ipFamilies, noTables, type FamilyTables } from './iptables-commands.ts';
import { emptyPacketRules, isSamePacketRules, normalizePacketRules } from '../rules/packet-rules.ts';
import { readRuleTables } from '../rules/read-rules.ts';
import type { RunCommand, StartCommand } from './run-command.ts';
import type { NetfilterBackend, RuleChangeProbe } from './rule-change-probe.ts';
import { renderRuleTables, type RuleTables } from '../rules/rule-tables.ts';
import { fitToHost, forgiveOpenJump, isSameRuleTables, predictTables } from '../rules/saved-rules.ts';
import type { HostChain, PacketRules } from '../types.ts';

/** A chain that is created and deleted within one commit, to test a backend. */
const probeChain = 'LVS-PROBE';

/** The rules that were last written, and how iptables printed them at the next read. */
interface Written {
  readonly rules: PacketRules;
  readonly desired: FamilyTables;
  /** Another version of iptables may print a rule differently than we do. Its spelling is then stored here. */
  spelling: 'unseen' | 'ours' | FamilyTables;
}

interface Seen {
  readonly fingerprint: string;
  /** The exact fingerprint. Undefined if the tables were not read, so that the next full read cannot be skipped. */
  readonly exact: string | undefined;
  readonly tables: FamilyTables;
  readonly rules: PacketRules | undefined;
}

export interface NetfilterOptions {
  readonly run: RunCommand;
  /** Runs the commands of `reread`. @default run */
  readonly start?: StartCommand;
  readonly probe: RuleChangeProbe;
  /** Whether an `AnswerQueue` issues verdicts; undefined if rules are only read. @default undefined */
  readonly holdsAnswers?: boolean | undefined;
  /** @default auto: the backend that has our rules, else one with foreign rules, else that of the host's `iptables` */
  readonly backend?: NetfilterBackend | 'auto';
}

/**
 * Manages our iptables rules through the host's own commands. Our rules coexist with the ones that these commands
 * wrote, and only they reliably keep the two backends (legacy and nf_tables) apart.
 *
 * Guarantees: each table changes in one commit, and only when it differs. Foreign chains and rules are never changed, and
 * only two jumps of kube-proxy are moved. A table that we do not need is not loaded. Our rules are in one backend only.
 */
export class Netfilter {
  readonly #commands: IptablesCommands;
  readonly #probe: RuleChangeProbe;
  readonly #wanted: NetfilterBackend | 'auto';
  #backend: NetfilterBackend | undefined;
  /** Our leftover rules in the other backend, from when that one was in use. Undefined until first read. */
  #abandoned: FamilyTables | undefined;
  /** The result of the last read, and the fingerprint at that time. */
  #seen: Seen | undefined;
  /** Fingerprint at the last poll. */
  #polled: string | undefined;
  #written: Written | undefined;
  /** Whether the chosen backend has been tested, with either result. */
  #isProven = false;
  #isRereading = false;
  #denyingChains: readonly HostChain[] = [];
  #needsTrackedPeers = false;
  /** Starts with the value of the option, and becomes false if the kernel rejects the NFQUEUE rules. */
  #holdsAnswers: boolean | undefined;
  /** Whether the kernel has accepted an NFQUEUE rule. */
  #isQueueProven = false;

  constructor(options: NetfilterOptions) {
    const { run, probe } = options;
    const start = options.start ?? ((command, args) => Promise.resolve(run(command, args)));
    this.#commands = new IptablesCommands({ run, start, probe });
    this.#probe = probe;
    this.#wanted = options.backend ?? 'auto';
    this.#holdsAnswers = options.holdsAnswers;
  }

  /** The chains in which foreign rules denied packets at the last read, in the backend that we use. */
  get denyingChains(): readonly HostChain[] {
    return this.#denyingChains;
  }

  /** Whether foreign rules might have rejected connection sync without conntrack at the last read. */
  get needsTrackedPeers(): boolean {
    return this.#needsTrackedPeers;
  }

  /** The backend that is in use, or that is tried first. */
  get backend(): NetfilterBackend {
    return this.#chooseBackend();
  }

  /** True when rules may have changed since the last call. */
  pollChanged(): boolean {
    const fingerprint = this.#probe.fingerprint(this.#chooseBackend());
    const hasChanged = fingerprint !== this.#polled;
    this.#polled = fingerprint;
    return hasChanged;
  }

  /**
   * Returns the rules in our chains, in normal form. Returns undefined if no set of rules would render these chains:
   * another program has changed them, they are incomplete, or they are in the other backend.
   * @param isFull skip reading the tables only if an exact fingerprint shows that nothing has changed
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  observe(isFull = false): PacketRules | undefined {
    const { rules, tables } = this.#read(isFull);
    return this.#hasAbandoned() ? undefined : (rules ?? this.#moveBehindBans(tables));
  }

  /**
   * A director that serves follows a new ban at once. That is no repair: none of our rules has changed, and repairs
   * back off and raise an alert.
   * @returns the rules, unless more is wrong with them
   */
  #moveBehindBans(tables: FamilyTables): PacketRules | undefined {
    const [IPv4, IPv6] = ipFamilies.map((family) => forgiveOpenJump(tables[family]));
    if (this.#holdsAnswers === undefined || (IPv4 ?? IPv6) === undefined) return undefined;
    const rules = readRuleTables(
      { IPv4: IPv4 ?? tables.IPv4, IPv6: IPv6 ?? tables.IPv6 },
      this.#holdsAnswers,
    );
    if (rules === undefined || rules.hasLegacyMarks === true) return undefined;
    this.#write(rules);
    return this.#read(false).rules;
  }

  /**
   * Rereads the tables unless an exact fingerprint shows no change. It runs in the background, because starting two
   * programs takes tens of milliseconds or more. `observe` then returns the result. If the tables change meanwhile, the
   * result is discarded, and the fingerprint shows the change. A call during a read returns at once.
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  async reread(): Promise<void> {
    if (this.#isRereading) return;
    this.#isRereading = true;
    try {
      const backend = this.#chooseBackend();
      const fingerprint = this.#probe.fingerprint(backend);
      const exact = this.#probe.fingerprint(backend, true);
      const seen = this.#seen;
      const isUnchanged = seen?.fingerprint === fingerprint && seen?.exact === exact;
      if (fingerprint === undefined || (exact !== undefined && isUnchanged)) return;
      const tables = await this.#commands.fetch(backend);
      const isStillSo =
        this.#seen === seen &&
        this.#backend === backend &&
        this.#probe.fingerprint(backend) === fingerprint &&
        this.#probe.fingerprint(backend, true) === exact;
      if (!isStillSo) return;
      this.#seen = { fingerprint, exact, tables, rules: this.#interpret(tables) };
    } finally {
      this.#isRereading = false;
    }
  }

  /**
   * Writes `rules` to our chains. Runs no command if they already match.
   * @throws LvsError LVS_NETFILTER_UNAVAILABLE
   */
  apply(rules: PacketRules): void {
    // The caller may pass rules that were read with legacy marks, but only current marks are written.
    this.#write(
      normalizePacketRules(rules.hasLegacyMarks === true ? { ...rules, hasLegacyMarks: false } : rules),
    );
    // The old backend is cleaned last, so that no packet passes while neither has our rules.
    if (this.#hasAbandoned()) this.#removeAbandoned();
  }

  #write(normal: PacketRules): void {
    let before = this.#read(false);
    let retriesLeft = 3;
    /** The error of the host's own backend. It is the one to report, because that of the fallback would mislead. */
    let first: { readonly backend: NetfilterBackend; readonly error: unknown } | undefined;
    while (before.rules === undefined || !isSamePacketRules(before.rules, normal)) {
      try {
        const { tables } = before;
        if (this.#mayBeRejected()) {
          before = this.#read(true);
          continue;
        }
        const desired = this.#render(normal, tables);
        this.#commands.replace(this.#chooseBackend(), desired, tables);
        const isKnownSpelling = before.rules !== undefined && this.#written?.spelling === 'ours';
        this.#isQueueProven ||= this.#holdsAnswers === true && normal.claims.length > 0;
        this.#written = { rules: normal, desired, spelling: isKnownSpelling ? 'ours' : 'unseen' };
        this.#seen = isKnownSpelling ? this.#trustWrite(desired, tables, normal) : undefined;
        return;
      } catch (error) {
        this.#seen = undefined;
        if (first !== undefined && first.backend !== this.#backend) {
          this.#use(first.backend);
          throw first.error;
        }
        if (retriesLeft-- === 0) throw error;
        const after = this.#read(true);
        // The whole commit fails if another program changes the tables between our read and our write, so read again
        // and retry.
        const isRace = !isSameFamilyTables(before.tables, after.tables);
        if (isRace) before = after;
        else if (this.#holdsAnswers === true && !this.#isQueueProven) {
          // The kernel may lack only xt_NFQUEUE. Retry without the queue, because the other rules matter more.
          this.#holdsAnswers = false;
        } else {
          this.#seen = undefined;
          first = { backend: this.#chooseBackend(), error };
          if (!this.#switchBackend()) throw error;
          before = this.#read(true);
        }
      }
    }
  }

  #render(rules: PacketRules, observed: FamilyTables): FamilyTables {
    return {
      IPv4: fitToHost(renderRuleTables(rules, 'IPv4', this.#holdsAnswers), observed.IPv4),
      IPv6: fitToHost(renderRuleTables(rules, 'IPv6', this.#holdsAnswers), observed.IPv6),
    };
  }

  /**
   * Caches a successful commit as the observed state. Once this iptables is known to print rules as we do, commits are
   * not read back until the next full read. A foreign change just before the fingerprint is taken goes unnoticed until
   * then, too. The first commit is read back, so that a foreign edit is not mistaken for a different spelling.
   */
  #trustWrite(desired: FamilyTables, before: FamilyTables, rules: PacketRules): Seen | undefined {
    const [IPv4, IPv6] = ipFamilies.map((family) => predictTables(desired[family], before[family]));
    if (IPv4 === undefined || IPv6 === undefined) return undefined;
    const tables = { IPv4, IPv6 };
    const fingerprint = this.#probe.fingerprint(this.#chooseBackend());
    return fingerprint === undefined ? undefined : { fingerprint, exact: undefined, tables, rules };
  }

  /**
   * Tests the nft backend once, before the first rule is written. A kernel may have nf_tables but none of the tables
   * that iptables needs there. With thousands of rules that takes seconds to fail, whereas creating and deleting an
   * empty chain in one commit fails at once.
   * @returns true if the test failed and the other backend was chosen
   */
  #mayBeRejected(): boolean {
    if (this.#wanted !== 'auto' || this.#isProven || this.#chooseBackend() !== 'nft') return false;
    this.#isProven = true;
    const input = `*filter\n:${probeChain} - [0:0]\n-X ${probeChain}\nCOMMIT\n`;
    const { status } = this.#commands.restore('nft', 'IPv4', input);
    return status !== undefined && status !== 0 && this.#switchBackend();
  }

  /** Removes every chain of ours and every jump to it, and nothing else. */
  remove(): void {
    this.apply(emptyPacketRules);
  }

  #read(isFull: boolean): { tables: FamilyTables; rules: PacketRules | undefined } {
    const fingerprint = this.#probe.fingerprint(this.#chooseBackend());
    const seen = this.#seen;
    if (!isFull && fingerprint !== undefined && fingerprint === seen?.fingerprint) return seen;
    // The fingerprint is taken before reading, so that a change during the read is detected next time.
    const exact = this.#probe.fingerprint(this.#chooseBackend(), true);
    if (isFull && exact !== undefined && seen?.exact === exact && seen.fingerprint === fingerprint)
      return seen;
    const tables = this.#commands.read(this.#chooseBackend());
    const rules = this.#interpret(tables);
    this.#seen = fingerprint === undefined ? undefined : { fingerprint, exact, tables, rules };
    return { tables, rules };
  }

  #interpret(tables: FamilyTables): PacketRules | undefined {
    this.#denyingChains = tables.denyingChains ?? [];
    this.#needsTrackedPeers = tables.needsTrackedPeers === true;
    const rules = readRuleTables(tables, this.#holdsAnswers);
    const written = this.#written;
    if (written === undefined) return rules;
    if (written.spelling === 'unseen') {
      const isForeignSpelling = rules === undefined && hasSameShape(written.desired, tables);
      written.spelling = isForeignSpelling ? tables : 'ours';
    }
    if (rules !== undefined || written.spelling === 'ours') return rules;
    return isSameFamilyTables(written.spelling, tables) ? written.rules : undefined;
  }

  /**
   * Whether the other backend has rules of ours; checked once. An earlier director may have used it, before the
   * configuration, the host's iptables or its other rules changed. Those rules would keep rejecting and marking
   * packets, and no cleanup would find them.
   */
  #hasAbandoned(): boolean {
    this.#abandoned ??= this.#findOurs(this.#otherBackend());
    return !isSameFamilyTables(this.#abandoned, noTables);
  }

  #removeAbandoned(): void {
    const other = this.#otherBackend();
    // Read again, because the whole removal fails if another program has changed the rules since.
    this.#abandoned = undefined;
    this.#commands.replace(other, noTables, this.#findOurs(other));
    this.#abandoned = noTables;
  }

  #findOurs(backend: NetfilterBackend): FamilyTables {
    try {
      return this.#commands.read(backend);
    } catch (error) {
      // A kernel without that backend has no rules in it.
      if (isLvsError(error, 'LVS_NETFILTER_UNAVAILABLE')) return noTables;
      throw error;
    }
  }

  #otherBackend(): NetfilterBackend {
    return this.#chooseBackend() === 'nft' ? 'legacy' : 'nft';
  }

  #chooseBackend(): NetfilterBackend {
    this.#backend ??= this.#wanted === 'auto' ? this.#detectBackend() : this.#wanted;
    return this.#backend;
  }

  /**
   * Existing rules decide, ours before foreign ones. Existing tables do not, because listing a legacy table creates it
   * empty.
   */
  #detectBackend(): NetfilterBackend {
    const { hostBackend } = this.#commands;
    if (hostBackend === 'legacy' || !this.#commands.hasRules('legacy')) return hostBackend;
    return isSameFamilyTables(this.#findOurs('nft'), noTables) ? 'legacy' : 'nft';
  }

  /** Falls back to the other backend, because the kernel may lack what the chosen one needs. */
  #switchBackend(): boolean {
    const other = this.#otherBackend();
    if (this.#wanted !== 'auto' || !this.#commands.has(other)) return false;
    this.#use(other);
    return true;
  }

  #use(backend: NetfilterBackend): void {
    this.#backend = backend;
    this.#abandoned = undefined;
  }
}

function isSameFamilyTables(a: FamilyTables, b: FamilyTables): boolean {
  return ipFamilies.every((family) => isSameRuleTables(a[family], b[family]));
}

function hasSameShape(a: FamilyTables, b: FamilyTables): boolean {
  return ipFamilies.every((family) => formatShape(a[family]) === formatShape(b[family]));
}

/** Names of chains with their numbers of rules, and where the jumps are. */
function formatShape(tables: RuleTables): string {
  return [...tables]
    .filter(([, { chains, jumps }]) => chains.size + jumps.length > 0)
    .toSorted(([a], [b]) => compareText(a, b))
    .map(([name, { chains, jumps }]) => {
      const chainShapes = [...chains].map(([chain, rules]) => `${chain} ${rules.length}`).toSorted();
      return [
        name,
        ...chainShapes,
        ...jumps.map(({ chain, isHidden }) => `${chain} ${isHidden}`).toSorted(),
      ].join(' ');
    })
    .join('\n');
}
