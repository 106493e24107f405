/**
 * The first two bytes of each message between directors. Directors of different releases exchange these messages, so no
 * tag can change.
 *
 * `envelope` wraps and authenticates another message, and a `challenge` with its `response` proves that a sender's
 * session is no replay. `manifests` and `settings` carry digests, by which directors notice that theirs differ.
 * `rollCall` belongs to the search for dead directors right after a takeover. `state` is what `status` shows about
 * another director. With `relay`, a director says how it accepts relayed packets.
 */
export const messageTags = {
  envelope: 'LA',
  challenge: 'LQ',
  response: 'LR',
  manifests: 'LM',
  settings: 'LS',
  counters: 'LC',
  weights: 'LW',
  state: 'LD',
  priorities: 'LP',
  connectionCounts: 'LN',
  relay: 'LR',
  fitness: 'LF',
  bgpSessions: 'LB',
  networks: 'LE',
  rollCall: 'LO',
  connectionSync: 'LV',
} as const;

export type MessageKind = keyof typeof messageTags;

const kinds = Object.keys(messageTags) as readonly MessageKind[];

/** `response` and `relay` share a tag, so a message of the relay must stay shorter than the shortest response. */
const minResponseBytes = 21;

/** @returns undefined for any other datagram */
export function readMessageKind(message: Buffer): MessageKind | undefined {
  const tag = message.toString('latin1', 0, 2);
  if (tag === messageTags.relay) return message.length < minResponseBytes ? 'relay' : 'response';
  return kinds.find((kind) => messageTags[kind] === tag);
}
