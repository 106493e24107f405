import { readFileSync } from 'node:fs';

export interface ConntrackReading {
  readonly entries: number;
  readonly limit: number;
  /** Packets that conntrack has dropped since the boot. */
  readonly drops: number;
}

/** Returns undefined if conntrack is not loaded. */
export function readConntrack(): ConntrackReading | undefined {
  try {
    const [entries = 0, limit = 0] = ['count', 'max'].map((name) =>
      Number(readFileSync(`/proc/sys/net/netfilter/nf_conntrack_${name}`, 'latin1')),
    );
    return { entries, limit, drops: readDrops() };
  } catch {
    return undefined;
  }
}

/** The file has a heading, and a line of hexadecimal counters for each processor. Some kernels are built without it. */
function readDrops(): number {
  try {
    const [heading = [], ...rows] = readFileSync('/proc/net/stat/nf_conntrack', 'latin1')
      .trim()
      .split('\n')
      .map((line) => line.trim().split(/\s+/));
    const column = heading.indexOf('drop');
    return rows.reduce((sum, row) => sum + Number.parseInt(row[column] ?? '0', 16), 0);
  } catch {
    return NaN;
  }
}

/**
 * Whether conntrack has dropped packets because its table is full. A full table alone is harmless while the kernel
 * finds entries to evict that are not assured (early_drop), as in a SYN flood.
 */
export function hasConntrackDropped(
  before: ConntrackReading | undefined,
  after: ConntrackReading | undefined,
): boolean {
  if (before === undefined || after === undefined || after.limit === 0) return false;
  return after.entries >= 0.95 * after.limit && after.drops !== before.drops;
}
