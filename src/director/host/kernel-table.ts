import {
  emptyMap,
  isEqualJson,
  isLvsError,
  listEdits,
  createMapSum,
  withEdits,
  type IpFamily,
  type LvsError,
} from '#base';
import {
  formatRealServerKey,
  formatVirtualServiceKey,
  isSameRealServers,
  isSameVirtualServiceConfig,
  predictTableFingerprint,
  serviceFlags,
  virtualServiceFamily,
  type TableChange,
} from '#ipvs/pure';
import type {
  IpvsClient,
  IpvsOperation,
  IpvsTable,
  ObservedRealServer,
  ObservedVirtualService,
  OperationOutcome,
} from '#ipvs';
import { hasOwnerFlag } from '#plan';

/**
 * The cached IPVS table: the last complete dump, plus every operation that the kernel has acknowledged since. A
 * reconcile compares the desired state with this cache, so that a weight change does not cost a dump of 10,000 real
 * servers.
 *
 * Once a second, the fingerprint (a checksum) of /proc/net/ip_vs is compared with the expected one. If they differ,
 * another program has changed the table, and the whole table is read again. The effect of the director's own operations
 * on the fingerprint is computed, not read. An edit therefore needs no read, and a concurrent change by another program
 * is still detected.
 *
 * The table and its services are immutable, so `plan` can find what has changed without comparing everything.
 */
export class KernelTable {
  readonly #client: IpvsClient;
  readonly #readFingerprint: () => string | undefined;
  readonly #readInBackground: (() => Promise<string | undefined>) | undefined;
  readonly #countServers = createMapSum(({ realServers }: ObservedVirtualService) => realServers.size);
  readonly #countOwnServices = {
    IPv4: createMapSum(isOwnServiceOf('IPv4')),
    IPv6: createMapSum(isOwnServiceOf('IPv6')),
  };
  /** The fingerprint that `withPrefetchedFingerprint` has read in the background. */
  #prefetchedFingerprint: string | undefined;
  #table: IpvsTable = new Map();
  #fingerprint: string | undefined;
  #isLoaded = false;
  #fullReadCount = 0;
  #lossCount = 0;
  /** The keys of owned services that were found missing and may not be back yet. */
  #missingServices: readonly string[] = [];
  /**
   * The services whose real servers the running sweep has not compared yet. A sweep is a full comparison with the
   * kernel, in batches.
   */
  #unsweptServices: string[] = [];
  /** Services whose real servers the last `load` has left to `refreshInBatches`. */
  #unreadServices = new Set<string>();

  /**
   * @param readFingerprint returns the fingerprint of /proc/net/ip_vs, or undefined if the file cannot be read. In that
   * case, every check dumps the table.
   * @param readInBackground reads the fingerprint of a large table without blocking the event loop
   */
  constructor(
    client: IpvsClient,
    readFingerprint: () => string | undefined,
    readInBackground?: () => Promise<string | undefined>,
  ) {
    this.#client = client;
    this.#readFingerprint = () => this.#prefetchedFingerprint ?? readFingerprint();
    this.#readInBackground = readInBackground;
  }

  get serverCount(): number {
    return this.#countServers(this.#table);
  }

  /** Whether reading /proc/net/ip_vs would stop the process for tens of milliseconds or more. */
  get isLarge(): boolean {
    return this.serverCount >= 20_000;
  }

  /**
   * Runs work that needs the fingerprint. For a large table, the fingerprint is first read in the background, and no
   * operation may be applied meanwhile.
   */
  async withPrefetchedFingerprint<Result>(work: () => Result): Promise<Result> {
    if (this.isLarge) this.#prefetchedFingerprint = await this.#readInBackground?.();
    try {
      return work();
    } finally {
      this.#prefetchedFingerprint = undefined;
    }
  }

  get table(): IpvsTable {
    return this.#table;
  }

  /** How many times services that this director owns were found missing from the kernel. */
  get losses(): number {
    return this.#lossCount;
  }

  /** Whether any owned service that was found missing is still missing. */
  get isRepairing(): boolean {
    if (this.#missingServices.length > 0)
      this.#missingServices = this.#missingServices.filter((key) => !this.#table.has(key));
    return this.#missingServices.length > 0;
  }

  /**
   * Whether the kernel still serves an address family, tested by querying one of its services. If not, the next
   * reconcile rereads the table. Deleting the last service of a family detaches IPVS from that family.
   */
  isServing(family: IpFamily): boolean {
    const ownService =
      this.#countOwnServices[family](this.#table) > 0
        ? [...this.#table.values()].find(isOwnServiceOf(family))
        : undefined;
    return ownService === undefined || (this.#isLoaded &&= this.#client.hasVirtualService(ownService.key));
  }

  /** How often the whole table was read. */
  get reads(): number {
    return this.#fullReadCount;
  }

  /** Whether the cache is valid. If not, the table must be reread before use. */
  get isCacheValid(): boolean {
    return this.#isLoaded;
  }

  /**
   * Reads the whole table. It takes the fingerprint before the dump, so that a change during the dump shows at the
   * next check. A large table is complete only after `refreshInBatches`.
   */
  load(): void {
    // If the dump fails, the cache is kept but stays invalid.
    this.#isLoaded = false;
    this.#fingerprint = this.#readFingerprint();
    const before = this.#table;
    const edits = listEdits(before, this.#dump()).filter(
      ({ oldValue, newValue }) => !isSameReading(oldValue, newValue),
    );
    this.#table = withEdits(before, new Map(edits.map(({ key, newValue }) => [key, newValue])));
    const lost = edits.filter(
      ({ oldValue, newValue }) =>
        newValue === undefined && oldValue !== undefined && hasOwnerFlag(oldValue.config),
    );
    if (lost.length > 0) {
      this.#lossCount++;
      this.#missingServices = [...this.#missingServices, ...lost.map(({ key }) => key)];
    }
    this.#isLoaded = true;
    this.#unsweptServices = [];
    this.#fullReadCount++;
  }

  /** With thousands of services, reading all real servers would stop the process for a second or more. */
  #dump(): IpvsTable {
    if (this.#table.size <= maxLoadedAtOnce) return this.#client.observeTable({ stats: false });
    const services = this.#client.observeServices();
    this.#unreadServices = new Set(services.keys());
    return new Map(
      [...services].map(([name, { key, config }]) => {
        const realServers = this.#table.get(name)?.realServers ?? emptyMap;
        return [name, { key, config, stats: undefined, realServers }];
      }),
    );
  }

  /**
   * Starts a full comparison with the kernel, including flags, thresholds and tunnels, which the fingerprint omits. A
   * small table is read at once. For a large table, only the services are read now, and `sweepNextServices` compares their real
   * servers in batches, because a dump of thousands blocks edits for hundreds of milliseconds.
   * @returns whether anything may differ from the cache
   */
  beginSweep(): boolean {
    if (this.#table.size <= maxSweptAtOnce || !this.#isLoaded || this.#fingerprint === undefined) {
      this.load();
      return true;
    }
    const isLoaded = this.loadIfDrifted();
    if (isLoaded) return true;
    let hasChanged = this.sweepNextServices(this.#unsweptServices.length);
    const services = this.#client.observeServices();
    if (services.size !== this.#table.size) {
      this.load();
      return true;
    }
    for (const [key, { config }] of services) {
      const cached = this.#table.get(key);
      if (cached === undefined) {
        this.load();
        return true;
      }
      if (isSameVirtualServiceConfig(cached.config, config)) continue;
      this.#replace(key, { ...cached, config });
      hasChanged = true;
    }
    this.#unsweptServices = [...services.keys()];
    return hasChanged;
  }

  /** How many services the sweep has not compared yet. */
  get unsweptServiceCount(): number {
    return this.#unsweptServices.length;
  }

  /** Compares the real servers of the next services. @returns whether any differed from the cache */
  sweepNextServices(serviceCount: number): boolean {
    let hasChanged = false;
    let compared = 0;
    try {
      for (const key of this.#unsweptServices.slice(0, serviceCount)) {
        const cached = this.#table.get(key);
        // The entry is missing if the director has deleted the service since the sweep began.
        if (cached !== undefined) {
          const realServers = this.#client.observeRealServers(cached.key);
          if (!isSameRealServers(cached.realServers, realServers)) {
            this.#replace(key, { ...cached, realServers });
            hasChanged = true;
          }
        }
        compared++;
      }
    } finally {
      // Services that could not be read stay in the list.
      this.#unsweptServices.splice(0, compared);
    }
    if (serviceCount > 0 && this.#unsweptServices.length === 0) this.#fullReadCount++;
    return hasChanged;
  }

  /** Reads the whole table again if its fingerprint is not the expected one. @returns true if it was read */
  loadIfDrifted(): boolean {
    const fingerprint = this.#readFingerprint();
    if (this.#isLoaded && fingerprint !== undefined && fingerprint === this.#fingerprint) return false;
    this.load();
    return true;
  }

  /**
   * Updates the connection counts of many services, and yields to the event loop in between. After an outage, thousands
   * of real servers may be draining. It also reads the real servers that a `load` of a large table has left out.
   */
  async refreshInBatches(serviceKeys: Iterable<string>): Promise<void> {
    let read = 0;
    for (const key of new Set([...this.#unreadServices, ...serviceKeys])) {
      read += this.#refresh(key);
      this.#unreadServices.delete(key);
      if (read < maxCountedAtOnce) continue;
      read = 0;
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  /** @returns how many real servers were read */
  #refresh(key: string): number {
    const service = this.#table.get(key);
    if (service === undefined) return 0;
    const realServers = this.#client.observeRealServers(service.key);
    if (!isSameReading(service, { ...service, realServers })) this.#replace(key, { ...service, realServers });
    return realServers.size;
  }

  #replace(key: string, service: ObservedVirtualService): void {
    this.#table = withEdits(this.#table, new Map([[key, service]]));
  }

  /**
   * Sends the operations to the kernel in order, in batches with yields to the event loop in between, and applies the
   * successful ones to the cache.
   * @returns one outcome per operation, in order
   */
  async apply(operations: readonly IpvsOperation[]): Promise<readonly OperationOutcome[]> {
    if (operations.length === 0) return [];
    const isPredictable = !operations.some((operation) => this.#isPersistent(operation));
    // The fingerprint that is read after these operations would hide changes made by other programs since the last
    // drift check, so it is also checked before them.
    if (!isPredictable && this.#fingerprint !== (await this.withPrefetchedFingerprint(this.#readFingerprint)))
      this.#isLoaded = false;
    const outcomes = await this.#client.applyYielding(operations);
    const editor = new TableEditor(this.#table);
    let isCertain = true;
    operations.forEach((operation, index) => {
      const outcome = outcomes[index];
      if (outcome === 'done') editor.apply(operation);
      else if (outcome === undefined || isUncertain(outcome)) isCertain = false;
    });
    this.#table = editor.finish();
    if (!isCertain) this.#isLoaded = false;
    else if (!isPredictable) this.#fingerprint = await this.withPrefetchedFingerprint(this.#readFingerprint);
    else if (this.#fingerprint !== undefined)
      this.#fingerprint = predictTableFingerprint(this.#fingerprint, editor.changes());
    return outcomes;
  }

  /**
   * Whether the operation concerns a persistent service. The fingerprint after it then cannot be computed, and must be
   * read.
   */
  #isPersistent(operation: IpvsOperation): boolean {
    const flags = this.#table.get(formatVirtualServiceKey(operation.service))?.config.flags ?? 0;
    const desired = 'config' in operation && 'flags' in operation.config ? operation.config.flags : 0;
    return ((flags | desired) & serviceFlags.PERSISTENT) !== 0;
  }
}

function isOwnServiceOf(family: IpFamily): (service: ObservedVirtualService) => boolean {
  return ({ key, config }) => hasOwnerFlag(config) && virtualServiceFamily(key) === family;
}

/** An unchanged service keeps its identity when the table is read again, so that no later step visits it. */
function isSameReading(a?: ObservedVirtualService, b?: ObservedVirtualService): boolean {
  if (a === undefined || b === undefined) return false;
  if (a.realServers === b.realServers) return isSameVirtualServiceConfig(a.config, b.config);
  return (
    isSameVirtualServiceConfig(a.config, b.config) &&
    isSameRealServers(a.realServers, b.realServers) &&
    [...a.realServers].every(([key, { connections }]) =>
      isEqualJson(connections, b.realServers.get(key)?.connections),
    )
  );
}

/** `beginSweep` reads a table of up to this many services at once, which takes a few milliseconds. */
const maxSweptAtOnce = 64;

/** `load`, which runs after a change by another program, reads a table of up to this many services at once. */
const maxLoadedAtOnce = 1000;

/** Counting yields to the event loop after this many real servers, which take a few milliseconds. */
const maxCountedAtOnce = 256;

const noConnections = { active: 0, inactive: 0, persistent: 0 };

/** Applies operations to a table of immutable services: each changed service is copied once. */
class TableEditor {
  readonly #table: IpvsTable;
  /** The original and the mutable copy of each touched service, by key. */
  readonly #touched = new Map<
    string,
    { readonly before: ObservedVirtualService | undefined; after: MutableVirtualService | undefined }
  >();

  constructor(table: IpvsTable) {
    this.#table = table;
  }

  changes(): Iterable<TableChange> {
    return this.#touched.values();
  }

  /** Returns the table after all operations. */
  finish(): IpvsTable {
    return withEdits(this.#table, new Map([...this.#touched].map(([key, { after }]) => [key, after])));
  }

  apply(operation: IpvsOperation): void {
    const entry = this.#touch(formatVirtualServiceKey(operation.service));
    switch (operation.type) {
      case 'addVirtualService':
      case 'editVirtualService':
        if (entry.after === undefined) {
          entry.after = {
            key: operation.service,
            config: operation.config,
            stats: undefined,
            realServers: new Map(),
          };
        } else {
          entry.after.config = operation.config;
        }
        return;
      case 'deleteVirtualService':
        entry.after = undefined;
        return;
      case 'addRealServer':
      case 'editRealServer': {
        const realServerKey = formatRealServerKey(operation.realServer);
        const old = entry.after?.realServers.get(realServerKey);
        entry.after?.realServers.set(realServerKey, {
          key: operation.realServer,
          config: operation.config,
          connections: old?.connections ?? noConnections,
          stats: undefined,
        });
        return;
      }
      case 'deleteRealServer':
        entry.after?.realServers.delete(formatRealServerKey(operation.realServer));
        return;
    }
  }

  #touch(serviceKey: string) {
    const known = this.#touched.get(serviceKey);
    if (known !== undefined) return known;
    const before = this.#table.get(serviceKey);
    const after = before === undefined ? undefined : { ...before, realServers: new Map(before.realServers) };
    const entry = { before, after };
    this.#touched.set(serviceKey, entry);
    return entry;
  }
}

interface MutableVirtualService extends ObservedVirtualService {
  config: ObservedVirtualService['config'];
  realServers: Map<string, ObservedRealServer>;
}

/** After these errors it is unknown whether the kernel has applied the operation, so the table must be read again. */
function isUncertain(error: LvsError): boolean {
  return isLvsError(error, 'LVS_NETLINK_OVERRUN') || isLvsError(error, 'LVS_NETLINK_NO_ANSWER');
}
