import { isLvsError, formatErrorForUser, type Clock, type LvsError } from '#base';
import { hasTrait, rulesOfVip, type ConntrackTable, type PacketRules } from '#host-network';
import type { Change } from '#plan';
import { readConntrack } from '#runtime';
import type { Follower, FollowerReport, AppliedReconcile } from './follower.ts';

/**
 * The pause between two searches for untranslated conntrack entries: `perEntry` for each entry of the table, and at
 * least `min`. The kernel searches its whole conntrack table, so a large one is searched less often.
 */
const pauseMs = { min: 1000, perEntry: 0.05 };

/** Whether a change may supply an SNAT rule or a service that was missing. */
const mayAddSourceNat = (change: Change): boolean =>
  change.type === 'setPacketRules' ||
  (change.type === 'ipvs' && change.operation.type === 'addVirtualService');

/**
 * Deletes the conntrack entries of clients that came while a service or its SNAT rule was missing. Only the first packet
 * of an entry can get SNAT, so a client that keeps its port would fail for as long as it keeps trying.
 */
export class UntranslatedFlows implements Follower {
  readonly #table: Pick<ConntrackTable, 'deleteUntranslated'>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Whether a search is due. It starts as true, because the previous process may have ended before its search. */
  #isNeeded = true;
  #earliestMs = 0;
  #failure: LvsError | undefined;

  constructor(table: Pick<ConntrackTable, 'deleteUntranslated'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#table = table;
    this.#clock = clock;
  }

  follow({ plan, host: { packetRules } }: AppliedReconcile): FollowerReport {
    this.#isNeeded ||= plan.changes.some(mayAddSourceNat);
    if (packetRules === undefined || !hasTrait(packetRules, 'sourceNat')) this.#failure = undefined;
    else if (this.#isNeeded && this.#clock.monotonicMs() >= this.#earliestMs) void this.#search(packetRules);
    if (this.#failure === undefined) return {};
    const message = formatErrorForUser(this.#failure);
    return {
      problems: [
        { where: 'this host', object: undefined, severity: 'warning', reason: 'RepairFailed', message },
      ],
    };
  }

  async #search(rules: PacketRules): Promise<void> {
    this.#isNeeded = false;
    this.#earliestMs = Infinity;
    try {
      await this.#table.deleteUntranslated(({ destination, destinationPort }) =>
        rulesOfVip(rules, destination).sourceNat.some(
          ({ port, endPort }) => port <= destinationPort && destinationPort <= endPort,
        ),
      );
      this.#failure = undefined;
    } catch (error) {
      if (!isLvsError(error)) throw error;
      this.#failure = error;
      this.#isNeeded = true;
    }
    const entries = readConntrack()?.entries ?? 0;
    this.#earliestMs = this.#clock.monotonicMs() + Math.max(pauseMs.min, pauseMs.perEntry * entries);
  }
}
