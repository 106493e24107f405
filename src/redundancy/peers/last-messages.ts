import type { IpAddress } from '#base';
import type { MessageKind } from './message-kinds.ts';

/**
 * The length of a beat, the interval at which directors send challenges to each other. Times are counted in beats and
 * not read from a clock, so that a process that was frozen does not take its peers for silent.
 */
export const beatMs = 2000;
/** A director counts as gone after this many beats without a message. */
export const silentBeats = 3;

/** The last message of each kind from each director that is not silent. */
export class LastMessages {
  readonly #kinds = new Map<MessageKind, Map<IpAddress, { readonly bytes: Buffer; readonly beat: number }>>();
  #beat = 0;

  /** @returns the message that this one replaces */
  note(kind: MessageKind, from: IpAddress, bytes: Buffer): Buffer | undefined {
    const senders = this.#kinds.get(kind) ?? new Map<IpAddress, { bytes: Buffer; beat: number }>();
    const previous = senders.get(from);
    this.#kinds.set(kind, senders.set(from, { bytes, beat: this.#beat }));
    return previous?.bytes;
  }

  list(kind: MessageKind): ReadonlyMap<IpAddress, Buffer> {
    return new Map([...(this.#kinds.get(kind) ?? [])].map(([from, { bytes }]) => [from, bytes]));
  }

  beat(): void {
    this.#beat++;
    for (const senders of this.#kinds.values())
      for (const [from, { beat }] of senders) if (this.#beat - beat > silentBeats) senders.delete(from);
  }
}
