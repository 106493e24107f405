import { isEqualJson, type IpAddress } from '#base';
import {
  isSamePacketRules,
  withHostWideRules,
  WriteQueue,
  type HostNetwork,
  type PacketRules,
} from '#host-network';

export type PacketRulesAccess = Pick<HostNetwork, 'writePacketRules' | 'observePacketRules'>;

/**
 * Adds a filter of iptables rules that lets only directors reach the kernel's sync daemon, which accepts any sender.
 * The addresses of the directors are learnt at run time, so they are not in the plan. The filter is therefore hidden
 * from the rules that the director reads and compares with its plan. The filter of an earlier process stays until
 * `ensureFilter` is called.
 */
export class SyncFilter implements PacketRulesAccess {
  readonly #iptables: PacketRulesAccess;
  readonly #writes = new WriteQueue();
  /**
   * The addresses that may send to the sync daemon. Undefined until they are read or set; without `ips`, all may send.
   */
  #sources: { readonly ips: readonly IpAddress[] | undefined } | undefined;
  /** The rules as last read or written, with and without the filter. Undefined if they are unknown or not managed. */
  #last: { readonly allRules: PacketRules; readonly otherRules: PacketRules } | undefined;
  /** Whether `#last.allRules` is known to have the filter that `#sources` needs. */
  #isCurrent = false;

  constructor(iptables: PacketRulesAccess) {
    this.#iptables = iptables;
  }

  /**
   * Reads the iptables rules without the filter. Equal rules keep their identity, by which the director detects
   * changes.
   */
  observePacketRules(options?: { readonly isFull: boolean }): PacketRules | undefined {
    const allRules = this.#iptables.observePacketRules(options);
    if (allRules === this.#last?.allRules) return this.#last?.otherRules;
    this.#isCurrent = false;
    if (allRules === undefined) return (this.#last = undefined);
    const { syncSources } = allRules;
    this.#sources ??= { ips: syncSources };
    this.#last = {
      allRules,
      otherRules:
        syncSources === undefined ? allRules : withHostWideRules(allRules, { syncSources: undefined }),
    };
    return this.#last.otherRules;
  }

  writePacketRules(otherRules: PacketRules): Promise<void> {
    return this.#writes.run(() => this.#write(otherRules));
  }

  async #write(otherRules: PacketRules): Promise<void> {
    const allRules = this.#addFilter(otherRules);
    await this.#iptables.writePacketRules(allRules);
    this.#last = { allRules, otherRules };
    // The sources may have changed meanwhile.
    this.#isCurrent = false;
  }

  /** Writes or repairs the filter. @param ips undefined admits every sender @throws LvsError */
  ensureFilter(ips: readonly IpAddress[] | undefined): void {
    if (!isEqualJson(ips, this.#sources?.ips)) this.#isCurrent = false;
    this.#sources = { ips };
    const last = this.#last;
    if (last === undefined || this.#isCurrent) return;
    if (isSamePacketRules(last.allRules, this.#addFilter(last.otherRules))) this.#isCurrent = true;
    else this.#writes.repair(() => this.#write(last.otherRules));
  }

  #addFilter(otherRules: PacketRules): PacketRules {
    const syncSources = this.#sources?.ips;
    return syncSources === undefined ? otherRules : withHostWideRules(otherRules, { syncSources });
  }
}
