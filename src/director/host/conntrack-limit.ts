import { statSync } from 'node:fs';
import { totalmem } from 'node:os';
import { join } from 'node:path';
import type { DirectorConfiguration } from '#api';
import type { Logger } from '#base';
import { SysctlFolder } from '#host-network';

const countPath = 'net/netfilter/nf_conntrack_count';
const limitPath = 'net/netfilter/nf_conntrack_max';
const bucketsPath = 'net/netfilter/nf_conntrack_buckets';

/** With its IPVS entry, a connection takes about 700 bytes, so a full table needs a twentieth of the memory or so. */
const memoryPerEntry = 16 * 1024;
const mostEntries = 2 ** 22;
/** The same ratio as kube-proxy's. The kernel rejects new entries once a chain is too long. */
const entriesPerBucket = 4;

/** Returns the conntrack limit that suits a host: 262,144 with 4 GB, and 1,048,576 with 16 GB. */
export function fittingConntrackLimit(memoryBytes = totalmem()): number {
  return Math.min(mostEntries, 2 ** Math.round(Math.log2(memoryBytes / memoryPerEntry)));
}

/**
 * Raises the limit of a conntrack table that is in use. It must never be lowered, so it is not part of the sysctl
 * profile, which is restored by a cleanup and after a reboot.
 */
export class ConntrackLimit {
  readonly #configuration: Pick<DirectorConfiguration, 'sysctlRoot' | 'sysctls'>;
  readonly #logger: Logger;
  readonly #fitting: number;

  constructor(
    configuration: Pick<DirectorConfiguration, 'sysctlRoot' | 'sysctls'>,
    logger: Logger,
    fitting = fittingConntrackLimit(),
  ) {
    this.#configuration = configuration;
    this.#logger = logger;
    this.#fitting = fitting;
  }

  /** @returns the fitting limit, if the actual one stays below it */
  keep(): number | undefined {
    const { sysctlRoot, sysctls } = this.#configuration;
    const folder = new SysctlFolder(sysctlRoot);
    const now = folder.read([countPath, limitPath, bucketsPath]);
    const [count = 0, limit = 0, buckets = 0] = [countPath, limitPath, bucketsPath].map((path) =>
      Number(now.get(path) ?? 0),
    );
    // The limit 0 means none.
    if (count === 0 || limit === 0 || limit >= this.#fitting) return undefined;
    // The limit belongs to the first network namespace, and is read-only in all others.
    if (((statSync(join(sysctlRoot, limitPath), { throwIfNoEntry: false })?.mode ?? 0) & 0o200) === 0)
      return undefined;
    if (sysctls === 'Report') return this.#fitting;
    const wantedBuckets = this.#fitting / entriesPerBucket;
    if (buckets < wantedBuckets) folder.apply(new Map([[bucketsPath, String(wantedBuckets)]]));
    if (folder.apply(new Map([[limitPath, String(this.#fitting)]])).error !== undefined) return this.#fitting;
    this.#logger.info('the conntrack limit was raised', { from: limit, to: this.#fitting });
    return undefined;
  }
}
