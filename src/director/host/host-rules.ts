import { isLvsError, hasSameFields, keepIfEqual } from '#base';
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
  readonly #hostNetwork: HostNetwork;
  readonly #rules: Pick<HostNetwork, 'observePacketRules' | 'writePacketRules'>;
  readonly #isOff: boolean;
  #state: RulesState = { packetRules: undefined, denyingChains: [], firewalls: [], needsTrackedPeers: false };
  /** The error of the last background read. The next `observe` throws it. */
  #backgroundError: unknown;
  /**
   * The rules that were last written, or else first found. The director's table in nftables is built from them, so that
   * it stays intact when another program reloads iptables.
   */
  #intendedRules: PacketRules | undefined;
  #hasEnabledConntrack = false;

  constructor({ hostNetwork, failover, configuration }: HostOptions) {
    this.#hostNetwork = hostNetwork;
    this.#rules = failover?.packetRules ?? hostNetwork;
    this.#isOff = configuration.netfilter === 'Off';
  }

  get state(): RulesState {
    return this.#state;
  }

  /**
   * Reads the iptables rules and the firewalls of other programs.
   * @returns whether `state` has changed
   */
  observe(isFull: boolean): boolean {
    const last = this.#state;
    if (this.#isOff) {
      this.#state = { ...last, packetRules: last.packetRules ?? emptyPacketRules };
      return false;
    }
    const packetRules = this.#read(isFull);
    const denyingChains = keepIfEqual(last.denyingChains, this.#hostNetwork.netfilter.denyingChains);
    const firewalls = this.#hostNetwork.listFirewalls();
    // The trait `vips` means that the rules have at least one VIP.
    if (packetRules !== undefined && hasTrait(packetRules, 'vips')) this.#intendedRules ??= packetRules;
    const natTables = keepIfEqual(last.natTables, this.#syncNftables());
    const needsTrackedPeers = this.#hostNetwork.netfilter.needsTrackedSync;
    const stateRules = keepIfEqual(last.stateRules, this.#hostNetwork.listStateRules());
    const refusedChains = keepIfEqual(last.refusedChains, this.#hostNetwork.listRejectedChains());
    this.#state = {
      packetRules,
      denyingChains,
      inputFirewalls: this.#inputFirewalls,
      otherFirewalls: this.#hostNetwork.netfilter.otherFirewalls,
      unreadableTables: keepIfEqual(last.unreadableTables, this.#hostNetwork.netfilter.unreadableTables),
      firewalls,
      natTables,
      needsTrackedPeers,
      stateRules,
      refusedChains,
    };
    return !hasSameFields(last, this.#state);
  }

  /** Rereads the rules in the background. The next `observe`, a second later, sees the result. */
  readInBackground(): void {
    if (!this.#isOff)
      this.#hostNetwork.netfilter.reread().catch((error: unknown) => (this.#backgroundError = error));
  }

  async apply(packetRules: PacketRules): Promise<void> {
    if (!this.#isOff) await this.#rules.writePacketRules(packetRules);
    this.#intendedRules = packetRules;
    this.#syncNftables();
    // Warnings refer to the firewall's rules by number. Our new jump rules have shifted those numbers, so they are read
    // again.
    if (Object.values(this.#state.inputFirewalls ?? {}).some(Boolean)) this.#read(false);
    this.#state = { ...this.#state, packetRules, inputFirewalls: this.#inputFirewalls };
  }

  get #inputFirewalls(): RulesState['inputFirewalls'] {
    return keepIfEqual(this.#state.inputFirewalls, this.#hostNetwork.netfilter.inputFirewalls);
  }

  /**
   * Notes whether it was a director that turned on `net.ipv4.vs.conntrack`, which the table in nftables depends on.
   * @param before the values of sysctls before a director first wrote them
   */
  noteOriginalSysctls(before: Readonly<Record<string, string>>): void {
    if (this.#hasEnabledConntrack || before[conntrackPath] !== '0') return;
    this.#hasEnabledConntrack = true;
    this.#syncNftables();
  }

  /** Updates the director's table in nftables. @returns the other programs' tables whose DNAT it cannot bypass */
  #syncNftables(): readonly string[] {
    if (this.#isOff || this.#intendedRules === undefined) return [];
    return this.#hostNetwork.keepServiceTable(this.#intendedRules, this.#hasEnabledConntrack);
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
