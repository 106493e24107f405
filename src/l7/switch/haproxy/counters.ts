import { splitIntoChunks, tryParseNumber } from '#base';
import { stored } from '#runtime';
import { refusalTable } from '../configuration/request-limits.ts';
import { sendCommand } from './command-socket.ts';

/** What HAProxy has counted since its last reload. */
export interface Counters {
  /** Keyed by listener number, starting at 1. */
  readonly listeners: ReadonlyMap<number, ListenerCounters>;
  readonly backends: ReadonlyMap<number, BackendCounters>;
}

/** Response counts by status class, such as `2xx`. */
export type Answers = Readonly<Record<(typeof classes)[number], number>>;

export interface ListenerCounters {
  readonly answers: Answers;
  readonly openConnections: number;
  readonly refusedConnections: number;
}

export interface BackendCounters {
  readonly answers: Answers;
  readonly openRequests: number;
  readonly errors: number;
  /** The average over the last 1024 requests, or undefined if there were none. */
  readonly responseMs: number | undefined;
  readonly realServers: number;
}

const { number, object, optional } = stored;
const answers = object<Answers>({
  '1xx': number,
  '2xx': number,
  '3xx': number,
  '4xx': number,
  '5xx': number,
});

/** The counters in status.json. A new one must be optional, because files from earlier releases lack it. */
export const storedListenerCounters = { answers, openConnections: number, refusedConnections: number };
export const storedBackendCounters = {
  answers,
  openRequests: number,
  errors: number,
  responseMs: optional(number),
  realServers: number,
};

/** Sums up backends that have the same real servers and different filters. */
export function addBackends(a: BackendCounters, b: BackendCounters): BackendCounters {
  const times = [a.responseMs, b.responseMs].filter((time) => time !== undefined);
  return {
    answers: {
      '1xx': a.answers['1xx'] + b.answers['1xx'],
      '2xx': a.answers['2xx'] + b.answers['2xx'],
      '3xx': a.answers['3xx'] + b.answers['3xx'],
      '4xx': a.answers['4xx'] + b.answers['4xx'],
      '5xx': a.answers['5xx'] + b.answers['5xx'],
    },
    openRequests: a.openRequests + b.openRequests,
    errors: a.errors + b.errors,
    responseMs: times.length === 0 ? undefined : Math.max(...times),
    realServers: Math.max(a.realServers, b.realServers),
  };
}

/** The counters of one server. A reload resets them. */
export interface ServerCounters {
  /** The slot number, starting at 1. */
  readonly slot: number;
  readonly requests: number;
  readonly openRequests: number;
  /** The average over the server's last 1024 requests, or undefined if it has had none. */
  readonly responseMs: number | undefined;
}

const classes = ['1xx', '2xx', '3xx', '4xx', '5xx'] as const;

type Row = Readonly<Record<string, string>>;

const numbers = [
  'scur',
  'stot',
  'lbtot',
  'econ',
  'eresp',
  'rtime',
  'act',
  'bck',
  'dcon',
  'dses',
  ...classes.map((name) => `hrsp_${name}` as const),
] as const;
const read: ReadonlySet<string> = new Set(['pxname', 'svname', ...numbers]);

/** @throws LvsError LVS_SWITCH_UNAVAILABLE */
export async function readCounters(socket: string): Promise<Counters> {
  // Servers are omitted, because thousands of backends would yield hundreds of thousands of numbers.
  return parseCounters(await sendCommand(socket, 'show stat -1 3 -1'));
}

/**
 * Reads how many requests the limits of each rule have refused.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function readRefusals(
  socket: string,
): Promise<readonly { readonly tag: string; readonly limit: string; readonly requests: number }[]> {
  const table = await sendCommand(socket, `show table ${refusalTable}`);
  return Array.from(
    table.matchAll(/ key=(\S+)\/(\w+) .* gpc0=(\d+)/g),
    ([, tag = '', limit = '', count]) => ({
      tag,
      limit,
      requests: Number(count),
    }),
  );
}

/**
 * Returns HAProxy's limit of connections if its newest worker has reached it. Clients come and go, so 99 % count too.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function findReachedLimit(socket: string): Promise<number | undefined> {
  const info = await sendCommand(socket, 'show info');
  const limit = Number(/^Maxconn: (\d+)$/m.exec(info)?.[1]);
  return Number(/^CurrConns: (\d+)$/m.exec(info)?.[1]) >= 0.99 * limit ? limit : undefined;
}

/** A query for one backend takes HAProxy as long as listing the servers of this many backends in bulk. */
const backendsOfQuestion = 16;

/**
 * Reads the server counters of some backends, keyed by backend number.
 * @param all how many backends HAProxy has
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function readServerCounters(
  socket: string,
  backends: readonly number[],
  all: number,
): Promise<ReadonlyMap<number, readonly ServerCounters[]>> {
  const found = new Map<number, ServerCounters[]>(backends.map((backend) => [backend, []]));
  if (backends.length === 0) return found;
  const asked =
    backends.length * backendsOfQuestion < all ? backends.map((backend) => `b${backend}`) : ['-1'];
  // The commands are sent in batches, because HAProxy reads only one buffer of them.
  for (const part of splitIntoChunks(asked, 100)) {
    const commands = part.map((backend) => `show stat ${backend} 4 -1 no-maint`);
    for (const table of (await sendCommand(socket, commands.join(';'))).split('\n\n'))
      for (const row of parseRows(table))
        found.get(Number(row['pxname']?.slice(1)))?.push({
          slot: tryParseNumber(row['svname']?.slice(1)) ?? 0,
          requests: count(row, 'stot'),
          openRequests: count(row, 'scur'),
          responseMs: responseMsOf(row),
        });
  }
  return found;
}

/** @param text CSV with a header line. Our names contain no commas. */
function parseRows(text: string): readonly Row[] {
  const [head = '', ...lines] = text.split('\n');
  const names = head.replace('# ', '').split(',');
  // Each line has a hundred cells, and few are read.
  const desired = names.map((name) => (read.has(name) ? name : undefined));
  desired.length = 1 + desired.findLastIndex((name) => name !== undefined);
  return lines.map((line) => {
    const row: Record<string, string> = {};
    let from = 0;
    for (const name of desired) {
      const to = line.indexOf(',', from);
      if (to < 0) break;
      if (name !== undefined) row[name] = line.slice(from, to);
      from = to + 1;
    }
    return row;
  });
}

/** @param text the response to `show stat`, without servers */
export function parseCounters(text: string): Counters {
  const listeners = new Map<number, ListenerCounters>();
  const backends = new Map<number, BackendCounters>();
  for (const row of parseRows(text)) {
    const name = row['pxname'] ?? '';
    const number = tryParseNumber(name.slice(1)) ?? 0;
    if (number <= 0) continue;
    if (name.startsWith('l'))
      listeners.set(number, {
        answers: answersOf(row),
        openConnections: count(row, 'scur'),
        refusedConnections: count(row, 'dcon') + count(row, 'dses'),
      });
    else
      backends.set(number, {
        answers: answersOf(row),
        openRequests: count(row, 'scur'),
        errors: count(row, 'econ') + count(row, 'eresp'),
        responseMs: responseMsOf(row),
        realServers: count(row, 'act') + count(row, 'bck'),
      });
  }
  return { listeners, backends };
}

function responseMsOf(row: Row): number | undefined {
  return count(row, 'lbtot') === 0 ? undefined : count(row, 'rtime');
}

function answersOf(row: Row): Answers {
  return Object.fromEntries(classes.map((name) => [name, count(row, `hrsp_${name}`)])) as Answers;
}

function count(row: Row, name: (typeof numbers)[number]): number {
  return tryParseNumber(row[name]) ?? 0;
}
