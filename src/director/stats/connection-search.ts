import { setTimeout as sleep } from 'node:timers/promises';
import {
  formatErrorForUser,
  formatNumber,
  ipBits,
  ipFamily,
  isInCidr,
  objectKey,
  parseCidr,
  type Clock,
} from '#base';
import {
  formatAddressAndPort,
  formatVirtualServiceKey,
  readConnectionTable,
  type ReadConnectionTable,
  type ConnectionTableEntry,
} from '#ipvs';
import type { Connection, ConnectionQuery, MissingData } from '#overview';
import { ServiceIndex } from '../evidence/service-index.ts';
import type { FullStatus } from '../status/status-reporter.ts';

/** What a director knows about the services of its connections. */
interface SearchContext extends Pick<FullStatus, 'ownerOf'> {
  readonly name: string;
  readonly reconcile: Pick<FullStatus['reconcile'], 'desired'>;
}

const waitMs = 100;
/** Both ports of a persistence entry whose client has moved. It stays in the table, unused (ip_vs_check_template). */
const invalidatedPort = 0xffff;

/**
 * Searches the kernel's connection table for a limited time. Only one search runs at a time, so that searches occupy at
 * most one thread.
 */
export class ConnectionSearch {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #readTable: ReadConnectionTable;
  #isBusy = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>, readTable: ReadConnectionTable = readConnectionTable) {
    this.#clock = clock;
    this.#readTable = readTable;
  }

  /**
   * Yields the JSON text of a `ConnectionList`. While it searches, it yields spaces. They keep the client from timing
   * out, and the failure to send one ends the search if the client has disconnected.
   */
  async *streamResult(context: SearchContext, query: ConnectionQuery): AsyncGenerator<string> {
    const { name: director } = context;
    const describeIfMatching = createConnectionMatcher(context, query);
    // The matches in the order of the result: persistence entries, established connections, and the rest.
    const byPriority: Connection[][] = [[], [], []];
    let matched = 0;
    yield '{"schemaVersion":1,';
    // Linux 6.1 resumes each page by position. It repeats an entry for each earlier one that has been added meanwhile.
    const listed = new Set<string>();
    const collect = (entry: ConnectionTableEntry): void => {
      const found = describeIfMatching(entry);
      if (found === undefined || listed.has(connectionKeyOf(found))) return;
      matched++;
      const group = byPriority.at(['STICKY', 'ESTABLISHED'].indexOf(found.state)) ?? [];
      if (group.length >= query.limit) return;
      group.push(found);
      listed.add(connectionKeyOf(found));
    };
    const endMs = this.#clock.monotonicMs() + 1000 * query.seconds;
    const incompleteReason = yield* this.#scan(query.seconds, collect);
    // It also skips an entry for each earlier one that has expired, so the table is scanned a second time.
    if (incompleteReason === undefined && matched <= query.limit)
      yield* this.#scan((endMs - this.#clock.monotonicMs()) / 1000, collect);
    // A gap tells the user what the result lacks, and why.
    const gap = (text: string): MissingData => ({
      subject: 'connections',
      director,
      reason: 'Truncated',
      message: `Director ${director} ${text}`,
    });
    const gaps = incompleteReason === undefined ? [] : [gap(incompleteReason)];
    if (matched > query.limit)
      gaps.push(
        gap(
          `lists ${formatNumber(query.limit)} of ${formatNumber(matched)} matching entries. Narrow the search, or raise --limit.`,
        ),
      );
    yield JSON.stringify({ connections: byPriority.flat().slice(0, query.limit), matched, gaps }).slice(1);
  }

  /**
   * Passes each entry of the table to `collect`, and yields spaces meanwhile.
   * @returns why it has not seen the whole table
   */
  async *#scan(
    seconds: number,
    collect: (entry: ConnectionTableEntry) => void,
  ): AsyncGenerator<string, string | undefined> {
    const endMs = this.#clock.monotonicMs() + 1000 * seconds;
    while (this.#isBusy) {
      if (this.#clock.monotonicMs() > endMs) return 'is busy with another search. Try again.';
      yield await sleep(waitMs, ' ');
    }
    this.#isBusy = true;
    let [count, nextSpaceAtMs] = [0, 0];
    try {
      for await (const entries of this.#readTable()) {
        const nowMs = this.#clock.monotonicMs();
        if (nowMs > endMs)
          return `has searched only ${formatNumber(count)} entries of its table in ${seconds} s. Raise --seconds.`;
        count += entries.length;
        for (const entry of entries) collect(entry);
        if (nowMs < nextSpaceAtMs) continue;
        nextSpaceAtMs = nowMs + waitMs;
        yield ' ';
      }
      return undefined;
    } catch (error) {
      return `cannot read its connections: ${formatErrorForUser(error)}.`;
    } finally {
      this.#isBusy = false;
    }
  }
}

function connectionKeyOf({ client, destination, virtualService, server }: Connection): string {
  return [client, destination, virtualService, server].join(' ');
}

/** Returns a function that describes the entries that match. */
function createConnectionMatcher(
  context: SearchContext,
  query: ConnectionQuery,
): (entry: ConnectionTableEntry) => Connection | undefined {
  const index = new ServiceIndex(context.reconcile.desired);
  const clients = query.client === undefined ? undefined : parseCidr(query.client);
  return ({ protocol, mark = 0, client, clientPort, vip, port, rip, serverPort, state, expiresSeconds }) => {
    // A persistence entry, which keeps a sticky client on its server, has no client port.
    const isSticky = clientPort === 0;
    if (isSticky && port === invalidatedPort && serverPort === invalidatedPort) return undefined;
    const isOfClient = clients === undefined || isInCidr(client, clients);
    if (!isOfClient && !isSticky) return undefined;
    const server = formatAddressAndPort(rip, serverPort);
    if (query.servers?.some((wanted) => wanted === rip || wanted === server) === false) return undefined;
    const family = ipFamily(client);
    const key =
      protocol === undefined
        ? formatVirtualServiceKey({ kind: 'mark', family, mark })
        : index.serviceKeyOf({ protocol, client, vip, port });
    const service = index.desired.services.get(key);
    const prefixLength = service?.config.persistencePrefixLength ?? ipBits(family);
    if (!isOfClient && !isInCidr(clients.address, { address: client, prefixLength })) return undefined;
    const owner = context.ownerOf(key);
    const virtualService = owner && objectKey(owner);
    if (query.namespace !== undefined && owner?.namespace !== query.namespace) return undefined;
    if (query.virtualServices?.includes(virtualService ?? '') === false) return undefined;
    const network = prefixLength < ipBits(family) ? `${client}/${prefixLength}` : client;
    return {
      director: context.name,
      client: isSticky ? network : formatAddressAndPort(client, clientPort),
      destination:
        protocol === undefined
          ? (service && index.describeAddresses(service)) || key
          : `${protocol} ${formatAddressAndPort(vip, port)}`,
      virtualService,
      server,
      state: isSticky ? 'STICKY' : state,
      expiresSeconds,
    };
  };
}
