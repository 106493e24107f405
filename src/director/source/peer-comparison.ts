import type { IpAddress } from '../../base/index.ts';
import type { DatagramKind, PeerLink } from './peer-link.ts';

/** A difference must last this long, because users copy their files to one director after the other. */
const differingBeats = 3;
/** Nothing is said about a director that has been silent for this long. */
const silentBeats = 3;

/** Keeps the last datagram of one kind from each director, and finds the differences that last. */
export class PeerComparison {
  readonly #peers = new Map<IpAddress, { bytes: Buffer; silent: number; differing: number }>();

  constructor(link: Pick<PeerLink, 'listen'>, kind: DatagramKind) {
    link.listen(kind, (bytes, from) => {
      this.#peers.set(from, { bytes, silent: 0, differing: this.#peers.get(from)?.differing ?? 0 });
    });
  }

  /** The last datagrams of the directors that are not silent. */
  get heard(): readonly Buffer[] {
    return [...this.#peers.values()].flatMap(({ bytes, silent }) => (silent > silentBeats ? [] : [bytes]));
  }

  /**
   * Call it once for each beat.
   * @param findDifferences returns the names of what differs, or undefined if no difference is known
   */
  compare(
    findDifferences: (bytes: Buffer) => readonly string[] | undefined,
  ): readonly { readonly peer: IpAddress; readonly names: readonly string[] }[] {
    return [...this.#peers].flatMap(([peer, last]) => {
      const names = ++last.silent > silentBeats ? undefined : findDifferences(last.bytes);
      last.differing = names === undefined ? 0 : last.differing + 1;
      return names === undefined || last.differing < differingBeats ? [] : { peer, names };
    });
  }
}
