import { readConnectionTable, type ReadConnectionTable } from '#ipvs';
import { readText } from '#runtime';

/** Readers for the /proc files about IPVS connections. */
export interface ConnectionFiles {
  /** /proc/net/ip_vs_stats, or undefined where it cannot be read. */
  readonly readStats: () => string | undefined;
  readonly readTable: ReadConnectionTable;
}

/** Returns readers for the files of this network namespace. */
export function openConnectionFiles(): ConnectionFiles {
  return { readStats: () => readText('/proc/net/ip_vs_stats'), readTable: readConnectionTable };
}
