import { isLvsError, isSameInputs, keepIfEqual } from '#base';
import { conntrackPath, emptyPacketRules, hasTrait, type HostNetwork, type PacketRules } from '#host-network';
import type { HostOptions, HostState } from './host-state.ts';

type RulesState = Pick<
  HostState,
  | 'packetRules'
  | 'denyingChains'
  | 'inputFirewalls'
  | 'otherFirewalls'
  | 'unreadableTables'
  | 'firewalls'
  | 'natTables'
  | 'needsTrackedPeers'
  | 'stateRules'
  | 'refusedChains'
>;

/** Reads and writes the director's iptables rules, and notices the firewalls of other programs. */
export class HostRules {
  readonly #link: HostNetwork;
  readonly #rules: Pick<HostNetwork, 'observePacketRules' | 'writePacketRules'>;
  readonly #isOff: boolean;
  #state: RulesState = { packetRules: undefined, denyingChains: [], firewalls: [], needsTrackedPeers: false };
  /** The error of the last background read. The next `observe` throws it. */
  #backgroundError: unknown;
  /**
   * The rules that were last written, or else first found. The director's table in nftables is built from them, so that
   * it stays intact when another program reloads iptables.
   */
  #intended: PacketRules | undefined;
  #hasEnabledConntrack = false;

  constructor({ link, failover, configuration }: HostOptions) {
    this.#link = link;
    this.#rules = failover?.packetRules ?? link;
    this.#isOff = configuration.netfilter === 'Off';
  }

  get state(): RulesState {
    return this.#state;
  }

  /** @returns whether `state` has changed */
  observe(isFull: boolean): boolean {
    const last = this.#state;
    if (this.#isOff) {
      this.#state = { ...last, packetRules: last.packetRules ?? emptyPacketRules };
      return false;
    }
    const packetRules = this.#read(isFull);
    const denyingChains = keepIfEqual(last.denyingChains, this.#link.netfilter.denyingChains);
    const firewalls = this.#link.listFirewalls();
    if (packetRules !== undefined && hasTrait(packetRules, 'vips')) this.#intended ??= packetRules;
    const natTables = keepIfEqual(last.natTables, this.#syncNftables());
    const needsTrackedPeers = this.#link.netfilter.needsTrackedPeers;
    const stateRules = keepIfEqual(last.stateRules, this.#link.listStateRules());
    const refusedChains = keepIfEqual(last.refusedChains, this.#link.listRejectedChains());
    this.#state = {
      packetRules,
      denyingChains,
      inputFirewalls: this.#inputFirewalls,
      otherFirewalls: this.#link.netfilter.otherFirewalls,
      unreadableTables: keepIfEqual(last.unreadableTables, this.#link.netfilter.unreadableTables),
      firewalls,
      natTables,
      needsTrackedPeers,
      stateRules,
      refusedChains,
    };
    return !isSameInputs(last, this.#state);
  }

  /** Rereads the rules in the background. The next `observe`, a second later, sees the result. */
  readInBackground(): void {
    if (!this.#isOff)
      this.#link.netfilter.reread().catch((error: unknown) => (this.#backgroundError = error));
  }

  async apply(packetRules: PacketRules): Promise<void> {
    if (!this.#isOff) await this.#rules.writePacketRules(packetRules);
    this.#intended = packetRules;
    this.#syncNftables();
    // Warnings refer to the firewall's rules by number. Our new jump rules have shifted those numbers, so they are read
    // again.
    if (Object.values(this.#state.inputFirewalls ?? {}).some(Boolean)) this.#read(false);
    this.#state = { ...this.#state, packetRules, inputFirewalls: this.#inputFirewalls };
  }

  get #inputFirewalls(): RulesState['inputFirewalls'] {
    return keepIfEqual(this.#state.inputFirewalls, this.#link.netfilter.inputFirewalls);
  }

  /**
   * Notes whether it was a director that turned on `net.ipv4.vs.conntrack`, which the table in nftables depends on.
   * @param before the values of sysctls before a director first wrote them
   */
  noteSysctls(before: Readonly<Record<string, string>>): void {
    if (this.#hasEnabledConntrack || before[conntrackPath] !== '0') return;
    this.#hasEnabledConntrack = true;
    this.#syncNftables();
  }

  /** Updates the director's table in nftables. @returns the other programs' tables whose DNAT it cannot bypass */
  #syncNftables(): readonly string[] {
    if (this.#isOff || this.#intended === undefined) return [];
    return this.#link.keepServiceTable(this.#intended, this.#hasEnabledConntrack);
  }

  #read(isFull: boolean): PacketRules | undefined {
    try {
      const error = this.#backgroundError;
      this.#backgroundError = undefined;
      if (error !== undefined) throw error;
      return this.#rules.observePacketRules({ isFull });
    } catch (error) {
      // Without iptables writing fails too, and that failure is reported.
      if (!isLvsError(error, 'LVS_NETFILTER_UNAVAILABLE')) throw error;
      return undefined;
    }
  }
}
