import { closeSync, openSync, readFileSync, readSync } from 'node:fs';

/** The `conn_tab_bits` of the module ip_vs that our packages configure. It is the largest that Linux 6.1 accepts. */
export const recommendedHashBits = 20;

/**
 * Reads `conn_tab_bits`, which is fixed while the module is loaded. Kernels that resize the table by themselves take it
 * as the upper limit (`conn_lfactor` in ipvs-sysctl.rst), so it says more than the current number of buckets.
 */
export function readHashBits(): number | undefined {
  try {
    return Number(readFileSync('/sys/module/ip_vs/parameters/conn_tab_bits', 'latin1'));
  } catch {
    return undefined;
  }
}

/** Reads the present number of buckets from the heading of the table. */
export function readHashBucketCount(): number {
  const heading = Buffer.alloc(80);
  const file = openSync('/proc/net/ip_vs', 'r');
  try {
    return Number(/size=(\d+)/.exec(heading.toString('latin1', 0, readSync(file, heading)))?.[1] ?? 0);
  } finally {
    closeSync(file);
  }
}
