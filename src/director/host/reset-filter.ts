import type { Failover } from '#failover';
import type { Target } from '#health/pure';
import type { HostNetwork } from '#host-network';
import type { KernelTable } from './kernel-table.ts';

/**
 * The host's replies are dropped for this long after services were found missing from the IPVS table, which is longer
 * than a packet waits in the NFQUEUE.
 */
const dropAfterLossMs = 1000;
/**
 * The longest time for which replies are dropped while missing services are being restored. It is long enough to repair
 * thousands of services on a busy host. The limit is needed because a service that a user has deleted in the meantime
 * never comes back.
 */
const maxRepairMs = 30_000;

/**
 * Gives NFQUEUE verdicts on the host's own replies, such as TCP resets, from the ports of our services. They are
 * dropped while services are missing from the IPVS table, for example because another program has flushed it, and for a
 * moment after their repair or a takeover. The client then retransmits and finds its connection.
 */
export class ResetFilter {
  readonly #hostNetwork: Pick<HostNetwork, 'issueVerdicts'>;
  readonly #table: KernelTable;
  readonly #failover: Pick<Failover, 'createReplyFilter'> | undefined;
  /** The last value of `KernelTable.losses`, which counts how often our services were found missing. */
  #lossesSeen = 0;
  #lostMs = Number.NEGATIVE_INFINITY;
  #dropsUntilMs = 0;

  constructor(
    hostNetwork: Pick<HostNetwork, 'issueVerdicts'>,
    table: KernelTable,
    failover?: Pick<Failover, 'createReplyFilter'>,
  ) {
    this.#failover = failover;
    this.#hostNetwork = hostNetwork;
    this.#table = table;
  }

  /**
   * Accepts or drops the queued replies.
   * @param canDropReset decides, by its source, whether a server's reset in reply to a SYN is dropped
   * @returns whether services are missing, so that a reconcile should begin now
   */
  filterQueued(nowMs: number, canDropReset: (source: Target) => Promise<boolean>): boolean {
    if (this.#table.losses !== this.#lossesSeen) this.#lostMs = nowMs;
    this.#lossesSeen = this.#table.losses;
    const isRepairing = this.#table.isRepairing && nowMs < this.#lostMs + maxRepairMs;
    if (isRepairing || nowMs === this.#lostMs) this.#dropsUntilMs = nowMs + dropAfterLossMs;
    let isMissing = false;
    this.#hostNetwork.issueVerdicts({
      // Whether the host's replies in this address family may pass. With failover, that is decided for each packet.
      canPassReplies: (family) => {
        const isServing = this.#table.isServing(family);
        isMissing ||= !isServing;
        if (!isServing || nowMs < this.#dropsUntilMs) return false;
        return this.#failover?.createReplyFilter() ?? true;
      },
      mayDrop: ({ source, sourcePort }) => canDropReset({ ip: source, port: sourcePort }),
    });
    return isMissing;
  }
}
