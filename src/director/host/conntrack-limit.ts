import { statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import type { DirectorConfiguration } from '#api';
import type { Logger } from '#base';
import { SysctlFolder } from '#host-network';

const countPath = 'net/netfilter/nf_conntrack_count';
const limitPath = 'net/netfilter/nf_conntrack_max';
const bucketsPath = 'net/netfilter/nf_conntrack_buckets';

/**
 * One conntrack entry is allowed for this many bytes of the host's memory. With its IPVS entry, a connection takes
 * about 700 bytes, so a full table needs about a twentieth of the memory.
 */
const memoryPerEntry = 16 * 1024;
const maxEntries = 2 ** 22;
/** The same ratio as kube-proxy's. The kernel rejects new entries once a chain is too long. */
const entriesPerBucket = 4;

/** Returns the conntrack limit that suits a host: 262,144 with 4 GB, and 1,048,576 with 16 GB. */
export function recommendConntrackLimit(memoryBytes = totalmem()): number {
  return Math.min(maxEntries, 2 ** Math.round(Math.log2(memoryBytes / memoryPerEntry)));
}

/**
 * Raises the limit of a conntrack table that is in use. The limit must never be lowered, so it is not among the
 * director's other sysctls, whose old values are restored by a cleanup and after a reboot.
 */
export class ConntrackLimit {
  readonly #configuration: Pick<DirectorConfiguration, 'sysctlRoot' | 'sysctls'>;
  readonly #logger: Logger;
  readonly #recommendedLimit: number;

  constructor(
    configuration: Pick<DirectorConfiguration, 'sysctlRoot' | 'sysctls'>,
    logger: Logger,
    recommendedLimit = recommendConntrackLimit(),
  ) {
    this.#configuration = configuration;
    this.#logger = logger;
    this.#recommendedLimit = recommendedLimit;
  }

  /** Raises the limit to the recommended one. @returns the recommended limit, if the actual one stays below it */
  raiseIfLow(): number | undefined {
    const { sysctlRoot, sysctls } = this.#configuration;
    const folder = new SysctlFolder(sysctlRoot);
    const values = folder.read([countPath, limitPath, bucketsPath]);
    const [count = 0, limit = 0, buckets = 0] = [countPath, limitPath, bucketsPath].map((path) =>
      Number(values.get(path) ?? 0),
    );
    // The limit 0 means none.
    if (count === 0 || limit === 0 || limit >= this.#recommendedLimit) return undefined;
    // The limit belongs to the first network namespace, and is read-only in all others.
    if (((statSync(join(sysctlRoot, limitPath), { throwIfNoEntry: false })?.mode ?? 0) & 0o200) === 0)
      return undefined;
    // With `sysctls: Report`, the director may not write any sysctl.
    if (sysctls === 'Report') return this.#recommendedLimit;
    const wantedBuckets = this.#recommendedLimit / entriesPerBucket;
    if (buckets < wantedBuckets) folder.apply(new Map([[bucketsPath, String(wantedBuckets)]]));
    if (folder.apply(new Map([[limitPath, String(this.#recommendedLimit)]])).error !== undefined)
      return this.#recommendedLimit;
    this.#logger.info('the conntrack limit was raised', { from: limit, to: this.#recommendedLimit });
    return undefined;
  }
}
