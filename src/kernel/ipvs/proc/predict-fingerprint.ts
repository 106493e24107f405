import { procAddress, procHex, procServiceName } from './proc-names.ts';
import { TableSum, hashLine, seedOfRealServers, type LineHash } from './proc-table.ts';
import { listFlags, type ServiceFlag } from './service-flags.ts';
import type { ObservedRealServer, ObservedVirtualService } from '../types.ts';

type RealServer = Pick<ObservedRealServer, 'key' | 'config'>;
type Service = Pick<ObservedVirtualService, 'key' | 'config'> & {
  readonly realServers: ReadonlyMap<string, RealServer>;
};

/** A service before and after our own operations. Undefined means that it does not exist at that point. */
export interface TableChange {
  readonly before: Service | undefined;
  readonly after: Service | undefined;
}

/**
 * Computes the fingerprint that /proc/net/ip_vs must have after our own operations, from the one it had before. The
 * fingerprint is the sum of the hashes of the file's lines, so a line can be added or subtracted. Reading the new
 * fingerprint instead would hide the changes that other programs have made meanwhile. A comparison with the predicted
 * one shows them.
 * @param before a result of `ipvsTableFingerprint`.
 * @returns undefined when it cannot be predicted: the kernel prints the timeout of a persistent service in clock ticks,
 * and no interface tells how long one is.
 */
export function predictTableFingerprint(before: string, changes: Iterable<TableChange>): string | undefined {
  const sum = TableSum.parse(before);
  if (sum === undefined) return undefined;
  for (const { before, after } of changes) {
    if ([before, after].some((service) => service !== undefined && !isPredictable(service))) return undefined;
    const [lineBefore, lineAfter] = [before && formatService(before), after && formatService(after)];
    const isSameService = lineBefore === lineAfter;
    // A real server's line is hashed with its service's line, so all their hashes change when that line does.
    const comparableServers = (service: Service | undefined) =>
      isSameService ? service?.realServers : undefined;
    if (before !== undefined && lineBefore !== undefined)
      forEachLine(lineBefore, before, comparableServers(after), (a, b) => sum.remove(a, b));
    if (after !== undefined && lineAfter !== undefined)
      forEachLine(lineAfter, after, comparableServers(before), (a, b) => sum.add(a, b));
  }
  return sum.format();
}

/**
 * Visits the hash of every line of a service, except for real servers that are the same objects in `unchanged`. `a` and
 * `b` are the two halves of a hash.
 */
function forEachLine(
  line: string,
  service: Service,
  unchanged: ReadonlyMap<string, RealServer> | undefined,
  visit: (a: number, b: number) => void,
): void {
  const hash: LineHash = hashLine(line);
  visit(hash.a, hash.b);
  const seed = seedOfRealServers(hash);
  for (const [key, realServer] of service.realServers) {
    if (unchanged?.get(key) === realServer) continue;
    const { a, b } = hashLine(formatRealServer(realServer), seed);
    visit(a, b);
  }
}

/** What each flag adds to the line of a service; undefined if that cannot be predicted. */
const flagTexts: Readonly<Record<ServiceFlag, (key: Service['key']) => string | undefined>> = {
  PERSISTENT: () => undefined,
  HASHED: () => '',
  ONEPACKET: (key) => (key.kind === 'address' && key.vip.includes(':') ? '' : 'ops'),
  SCHED1: () => '',
  SCHED2: () => '',
  SCHED3: () => '',
};

function isPredictable({ key, config }: Service): boolean {
  return listFlags(config).every((flag) => flagTexts[flag](key) !== undefined);
}

/** A line without its spaces, as ip_vs_info_seq_show prints it (ip_vs_ctl.c). */
function formatService({ key, config }: Service): string {
  const texts = listFlags(config).map((flag) => flagTexts[flag](key));
  return `${procServiceName(key)}${config.scheduler}${texts.join('')}`;
}

function formatRealServer({ key, config }: RealServer): string {
  return `->${procAddress(key.rip)}:${procHex(key.port, 4)}${methodNames[config.forwarding]}${config.weight}`;
}

/** The names of ip_vs_fwd_name (ip_vs_ctl.c), which shows a method without its own name as NAT. */
const methodNames: Readonly<Record<RealServer['config']['forwarding'], string>> = {
  NAT: 'Masq',
  DR: 'Route',
  TUN: 'Tunnel',
  LOCAL: 'Local',
  BYPASS: 'Masq',
};
