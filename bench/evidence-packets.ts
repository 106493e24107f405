import type { PacketRing } from '../src/kernel/capture/packet-ring.ts';
import { summarize } from './statistics.ts';

/**
 * Times packets without a ring, and with one that has a filter.
 * @param sendBatch sends the nth of 15 batches, and returns the microseconds for a packet
 */
export function comparePackets(
  sendBatch: (at: number) => number,
  openRing: () => PacketRing,
  filter: Uint8Array,
): string {
  const time = (): number => summarize(Array.from({ length: 15 }, (_, at) => sendBatch(at))).median;
  const rounds = Array.from({ length: 60 }, () => {
    time();
    const plain = time();
    const ring = openRing();
    ring.setFilter(filter);
    const [, incoming = 0, both = 0] = [false, false, true].map(
      (hasOutgoing) => (ring.setOutgoing(hasOutgoing), time()),
    );
    ring.close();
    return { plain, incoming: 100 * (incoming / plain - 1), both: 100 * (both / plain - 1) };
  });
  const median = (name: keyof (typeof rounds)[number]): string =>
    summarize(rounds.map((one) => one[name])).median.toFixed(1);
  return `a packet of ${median('plain')} µs: +${median('incoming')} %, and +${median('both')} % with outgoing packets`;
}
