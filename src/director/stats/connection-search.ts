import { setTimeout as sleep } from 'node:timers/promises';
import {
  formatErrorForPeople,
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
  type TableEntry,
} from '#ipvs';
import type { Connection, ConnectionQuery, Gap } from '#overview';
import { ServiceIndex } from '../evidence/service-index.ts';
import type { WholeStatus } from '../status/status-reporter.ts';

/** What a director knows about the services of its connections. */
interface Directory extends Pick<WholeStatus, 'ownerOf'> {
  readonly name: string;
  readonly pass: Pick<WholeStatus['pass'], 'desired'>;
}

const waitMs = 100;
/** Both ports of a persistence entry whose client has moved. It stays in the table, unused (ip_vs_check_template). */
const invalidatedPort = 0xffff;

/** Searches the connection table for a limited time. One search runs at once, so that it takes one thread at most. */
export class ConnectionSearch {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #open: ReadConnectionTable;
  #isBusy = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>, open: ReadConnectionTable = readConnectionTable) {
    this.#clock = clock;
    this.#open = open;
  }

  /** Yields the JSON text of a `ConnectionList`. Blanks keep the caller waiting, and end the search if it has left. */
  async *write(directory: Directory, query: ConnectionQuery): AsyncGenerator<string> {
    const { name: director } = directory;
    const describe = prepareSearch(directory, query);
    const ranks: Connection[][] = [[], [], []];
    let matched = 0;
    yield '{"schemaVersion":1,';
    let known = new Set<string>();
    const take = (entry: TableEntry): void => {
      const found = describe(entry);
      if (found === undefined || known.has(identify(found))) return;
      matched++;
      const rank = ranks.at(['STICKY', 'ESTABLISHED'].indexOf(found.state)) ?? [];
      if (rank.length < query.limit) rank.push(found);
    };
    const endMs = this.#clock.monotonicMs() + 1000 * query.seconds;
    const shortfall = yield* this.#scan(query.seconds, take);
    // Linux 6.1 resumes each page by position, so it skips an entry for each earlier one that has expired meanwhile.
    if (shortfall === undefined && matched <= query.limit) {
      known = new Set(ranks.flat().map(identify));
      yield* this.#scan((endMs - this.#clock.monotonicMs()) / 1000, take);
    }
    const gap = (text: string): Gap => ({
      subject: 'connections',
      director,
      reason: 'Truncated',
      message: `Director ${director} ${text}`,
    });
    const gaps = shortfall === undefined ? [] : [gap(shortfall)];
    if (matched > query.limit)
      gaps.push(
        gap(
          `lists ${formatNumber(query.limit)} of ${formatNumber(matched)} matching entries. Narrow the search, or raise --limit.`,
        ),
      );
    yield JSON.stringify({ connections: ranks.flat().slice(0, query.limit), matched, gaps }).slice(1);
  }

  /** @returns why it has not seen the whole table */
  async *#scan(
    seconds: number,
    take: (entry: TableEntry) => void,
  ): AsyncGenerator<string, string | undefined> {
    const endMs = this.#clock.monotonicMs() + 1000 * seconds;
    while (this.#isBusy) {
      if (this.#clock.monotonicMs() > endMs) return 'is busy with another search. Try again.';
      yield await sleep(waitMs, ' ');
    }
    this.#isBusy = true;
    let [count, blankMs] = [0, 0];
    try {
      for await (const entries of this.#open()) {
        const nowMs = this.#clock.monotonicMs();
        if (nowMs > endMs)
          return `has searched only ${formatNumber(count)} entries of its table in ${seconds} s. Raise --seconds.`;
        count += entries.length;
        for (const entry of entries) take(entry);
        if (nowMs < blankMs) continue;
        blankMs = nowMs + waitMs;
        yield ' ';
      }
      return undefined;
    } catch (error) {
      return `cannot read its connections: ${formatErrorForPeople(error)}.`;
    } finally {
      this.#isBusy = false;
    }
  }
}

function identify({ client, destination, virtualService, server }: Connection): string {
  return [client, destination, virtualService, server].join(' ');
}

/** Returns a function that describes the entries that match. */
function prepareSearch(
  directory: Directory,
  query: ConnectionQuery,
): (entry: TableEntry) => Connection | undefined {
  const index = new ServiceIndex(directory.pass.desired);
  const clients = query.client === undefined ? undefined : parseCidr(query.client);
  return ({ protocol, mark = 0, client, clientPort, vip, port, rip, serverPort, state, expiresSeconds }) => {
    const isSticky = clientPort === 0;
    if (isSticky && port === invalidatedPort && serverPort === invalidatedPort) return undefined;
    const isOfClient = clients === undefined || isInCidr(client, clients);
    if (!isOfClient && !isSticky) return undefined;
    const server = formatAddressAndPort(rip, serverPort);
    if (query.servers?.some((one) => one === rip || one === server) === false) return undefined;
    const family = ipFamily(client);
    const key =
      protocol === undefined
        ? formatVirtualServiceKey({ kind: 'mark', family, mark })
        : index.serviceOf({ protocol, client, vip, port });
    const service = index.desired.services.get(key);
    const prefixLength = service?.config.persistencePrefixLength ?? ipBits(family);
    if (!isOfClient && !isInCidr(clients.address, { address: client, prefixLength })) return undefined;
    const owner = directory.ownerOf(key);
    const virtualService = owner && objectKey(owner);
    if (query.namespace !== undefined && owner?.namespace !== query.namespace) return undefined;
    if (query.virtualServices?.includes(virtualService ?? '') === false) return undefined;
    const network = prefixLength < ipBits(family) ? `${client}/${prefixLength}` : client;
    return {
      director: directory.name,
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
