import type { IpAddress } from '#base';

/**
 * A difference is reported after this many rounds of messages, because users copy their files to one director after the
 * other.
 */
const minDifferingRounds = 3;

/**
 * Compares this director's digest of its manifests or settings with those of the others, and reports the differences
 * that persist.
 */
export class PeerComparison {
  #differingRounds = new Map<IpAddress, number>();

  /**
   * Call it once for each round of messages between the directors.
   * @param findDifferences returns the names of what differs, or undefined if no difference is known
   */
  compare(
    digests: ReadonlyMap<IpAddress, Buffer>,
    findDifferences: (bytes: Buffer) => readonly string[] | undefined,
  ): readonly { readonly peer: IpAddress; readonly names: readonly string[] }[] {
    const found = [...digests].flatMap(([peer, bytes]) => {
      const names = findDifferences(bytes);
      return names === undefined ? [] : { peer, names, rounds: (this.#differingRounds.get(peer) ?? 0) + 1 };
    });
    this.#differingRounds = new Map(found.map(({ peer, rounds }) => [peer, rounds]));
    return found.filter(({ rounds }) => rounds >= minDifferingRounds);
  }
}
