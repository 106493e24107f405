import { isEqualJson, type IpAddress } from '#base';
import {
  isSamePacketRules,
  withHostWide,
  WriteQueue,
  type HostNetwork,
  type PacketRules,
} from '#host-network';

export type RulesLink = Pick<HostNetwork, 'writePacketRules' | 'observePacketRules'>;

/**
 * Adds the rules that keep other hosts from the kernel's sync daemon, which accepts any sender. The senders are learnt
 * at run time, so the rules are hidden from the plan, and those of an earlier process stay until `keep` is called.
 */
export class SyncFilter implements RulesLink {
  readonly #link: RulesLink;
  readonly #writes = new WriteQueue();
  #sources: { readonly ips: readonly IpAddress[] | undefined } | undefined;
  /** The rules as last read or written, with and without the filter. Undefined if they are unknown or not managed. */
  #last: { readonly whole: PacketRules; readonly others: PacketRules } | undefined;
  /** Whether `#last.whole` is known to have the filter that `#sources` needs. */
  #isCurrent = false;

  constructor(link: RulesLink) {
    this.#link = link;
  }

  /** Reads all other rules. Equal rules keep their identity, by which the director detects changes. */
  observePacketRules(options?: { readonly isFull: boolean }): PacketRules | undefined {
    const whole = this.#link.observePacketRules(options);
    if (whole === this.#last?.whole) return this.#last?.others;
    this.#isCurrent = false;
    if (whole === undefined) return (this.#last = undefined);
    const { syncSources } = whole;
    this.#sources ??= { ips: syncSources };
    this.#last = {
      whole,
      others: syncSources === undefined ? whole : withHostWide(whole, { syncSources: undefined }),
    };
    return this.#last.others;
  }

  writePacketRules(others: PacketRules): Promise<void> {
    return this.#writes.run(() => this.#write(others));
  }

  async #write(others: PacketRules): Promise<void> {
    const whole = this.#addFilter(others);
    await this.#link.writePacketRules(whole);
    this.#last = { whole, others };
    // The sources may have changed meanwhile.
    this.#isCurrent = false;
  }

  /** Writes or repairs the filter. @param ips undefined admits every sender @throws LvsError */
  keep(ips: readonly IpAddress[] | undefined): void {
    if (!isEqualJson(ips, this.#sources?.ips)) this.#isCurrent = false;
    this.#sources = { ips };
    const last = this.#last;
    if (last === undefined || this.#isCurrent) return;
    if (isSamePacketRules(last.whole, this.#addFilter(last.others))) this.#isCurrent = true;
    else this.#writes.repair(() => this.#write(last.others));
  }

  #addFilter(others: PacketRules): PacketRules {
    const syncSources = this.#sources?.ips;
    return syncSources === undefined ? others : withHostWide(others, { syncSources });
  }
}
