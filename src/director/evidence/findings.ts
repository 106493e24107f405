import { formatCidr, ipFamily, maskAddress, type IpAddress } from '#base';
import type { Flow } from '#capture';
import {
  findPartialRun,
  findTotalRun,
  hasRecovered,
  leastShare,
  listFailed,
  listSettled,
  type Trial,
} from './failing-run.ts';
import { handshakeMs, isFault, type TrafficFault } from './outcome.ts';

/** One stage of one sampled connection. */
export interface Attempt extends Trial {
  readonly flow: Flow;
  /** By `formatRealServerKey`. */
  readonly server: string | undefined;
}

/** What traffic shows against one real server. Times are monotonic. */
export interface Finding {
  readonly fault: TrafficFault;
  /** Of its sampled new connections. */
  readonly share: number;
  /** The clients that fail, as an address or as networks; empty if they have nothing in common. */
  readonly clients: readonly string[];
  readonly clientCount: number | undefined;
  /** Whether only one address fails, on every server, while others are served. */
  readonly mayBeBan?: boolean | undefined;
  /** Whether the server's replies reach the director and do not leave it. */
  readonly isHeldHere: boolean;
  /** Whether TCP clients get ICMP errors, which a closed port never sends. */
  readonly isFiltered?: boolean;
  readonly lastMs: number;
}

export type Findings = ReadonlyMap<string, Finding>;

/** How long a finding lasts without another failure. */
export const findingMs = 60_000;
/** A server that fails half of its clients hardly ever fails this many in a row. */
const leastAfterPartial = 16;
/** More lone SYNs than this in a sample, without one client among them, are a flood. */
const floodAttempts = 500;
/** Clients return to their port. A scanner tries each once or twice. */
const leastOnPort = 3;
/** The share of all connections at which the failures of one address are reported, and down to which that lasts. */
const mainShare = { first: 0.85, lasting: 0.6 };

/**
 * Leaves out failures that say nothing about a server: scans of closed ports, and SYNs from unknown addresses that are
 * sent only once. Such SYNs count if nobody is served, or if another server hardly has any, because a flood hits all.
 */
export function ignoreScansAndLoneSyns(
  attempts: readonly Attempt[],
  isKnown: (client: IpAddress) => boolean,
): readonly Attempt[] {
  const byPort = Map.groupBy(attempts, ({ flow }) => flow.port);
  const unscanned = attempts.filter(
    ({ outcome, flow }) => !isFault(outcome) || (byPort.get(flow.port)?.length ?? 0) >= leastOnPort,
  );
  const isLone = ({ outcome, flow }: Attempt): boolean =>
    isFault(outcome) && outcome !== 'ConnectionsRefused' && !flow.isSynRepeated && !isKnown(flow.client);
  const lone = unscanned.filter(isLone);
  const since = listSettled(unscanned).filter(({ atMs }) => atMs >= (lone[0]?.atMs ?? Infinity));
  const isNobodyServed = lone.length < floodAttempts && since.every(({ outcome }) => isFault(outcome));
  const isOneSpared =
    new Set(lone.map(({ flow }) => flow.client)).size > 1 &&
    [...Map.groupBy(since, ({ server }) => server).values()].some(
      (own) => own.length >= 8 && own.filter(isLone).length / own.length < lone.length / since.length / 8,
    );
  return isNobodyServed || isOneSpared ? unscanned : unscanned.filter((one) => !isLone(one));
}

/** Finds the servers that fail at one stage of their connections. */
export function updateFindings(before: Findings, attempts: readonly Attempt[], nowMs: number): Findings {
  const placed = attempts.filter(({ server }) => server !== undefined);
  const byServer = Map.groupBy(placed, ({ server = '' }) => server);
  // While no server serves, their failures add up, because few clients give each of many servers very few.
  const pooled = Map.groupBy(findTotalRun(listSettled(placed)) ?? [], ({ server }) => server);
  const findings = new Map([...before].filter(([, { lastMs }]) => nowMs - lastMs <= findingMs));
  for (const [server, own] of byServer) {
    const settled = listSettled(own);
    const old = findings.get(server);
    if (old !== undefined && hasRecovered(settled, old.share)) {
      findings.delete(server);
      continue;
    }
    const share = old === undefined ? leastShare : leastShare / 2;
    // Connections whose ACK would be missed must not outvote those that are seen whole.
    const whole = settled.filter(({ flow }) => flow.plainSeenMs >= handshakeMs);
    const inRow = findTotalRun(settled) ?? pooled.get(server);
    const isByChance =
      old !== undefined &&
      old.share < 1 &&
      (inRow?.length ?? 0) < Math.min(leastAfterPartial, settled.length);
    const run =
      (isByChance ? undefined : inRow) ?? findPartialRun(whole, share) ?? findPartialRun(settled, share);
    const finding =
      run && (isOfServer(run, placed, share) ? describeRun(run) : describeMainClient(run, placed, old));
    const isGoingOn = inRow !== undefined && finding?.lastMs !== old?.lastMs;
    if (finding !== undefined && (isGoingOn || !isEnding(old, settled))) findings.set(server, finding);
    else if (run !== undefined && finding === undefined) findings.delete(server);
  }
  return findings;
}

/**
 * The first successes after a total failure are its end, and no new share. They mix with the failures of clients that
 * came before the repair, and give up after it.
 */
function isEnding(old: Finding | undefined, settled: readonly Attempt[]): boolean {
  return (
    old?.share === 1 && listFailed(settled).every(({ flow }) => flow.startMs <= old.lastMs + handshakeMs)
  );
}

/** Each client has one vote, however often it retries. One that fails everywhere while others are served is banned. */
function isOfServer(run: readonly Attempt[], ofService: readonly Attempt[], share: number): boolean {
  const byClient = [...Map.groupBy(run, ({ flow }) => flow.client).values()];
  const votes = byClient.reduce((sum, own) => sum + listFailed(own).length / own.length, 0);
  if (votes < share * byClient.length) return false;
  const [first, ...failed] = listFailed(run);
  if (first === undefined || failed.some(({ flow }) => flow.client !== first.flow.client)) return true;
  const since = ofService.filter(({ atMs }) => atMs > first.atMs);
  const own = since.filter(({ flow }) => flow.client === first.flow.client);
  if (own.some(({ outcome }) => outcome === 'served')) return true;
  const refusing = new Set(listFailed(own).map(({ server }) => server));
  return (
    byClient.length === 1 &&
    !since.some(({ outcome, server }) => outcome === 'served' && refusing.has(server))
  );
}

/** An address that makes nearly all connections may be a proxy, so its failures count although it has one vote. */
function describeMainClient(
  run: readonly Attempt[],
  ofService: readonly Attempt[],
  old: Finding | undefined,
): Finding | undefined {
  const finding = describeRun(run);
  const [first] = listFailed(run);
  if (first === undefined || finding?.clientCount !== 1) return undefined;
  const since = listSettled(ofService).filter(({ atMs }) => atMs >= first.atMs);
  const share =
    listFailed(since).filter(({ flow }) => flow.client === first.flow.client).length / since.length;
  const least = old?.mayBeBan === true ? mainShare.lasting : mainShare.first;
  return share >= least && share < 1 ? { ...finding, share, mayBeBan: true } : undefined;
}

function describeRun(run: readonly Attempt[]): Finding | undefined {
  const failed = listFailed(run);
  const isMostly = (holds: (flow: Flow) => boolean): boolean =>
    2 * failed.filter(({ flow }) => holds(flow)).length > failed.length;
  // Firewalls limit the rate of their ICMP errors, so a few refusals explain the silence between them.
  const refused = failed.filter(({ outcome }) => outcome === 'ConnectionsRefused');
  const [commonest] = [...Map.groupBy(failed, ({ outcome }) => outcome).values()].toSorted(
    (a, b) => b.length - a.length,
  );
  const fault = (4 * refused.length > failed.length ? refused : commonest)?.[0]?.outcome;
  if (fault === undefined || !isFault(fault)) return undefined;
  const clients = [...new Set(failed.map(({ flow }) => flow.client))];
  const served = run.filter(({ outcome }) => outcome === 'served').map(({ flow }) => flow.client);
  const lastMs = failed.at(-1)?.atMs ?? 0;
  return {
    fault,
    share: failed.length / run.filter(({ atMs }) => atMs <= lastMs).length,
    clients: nameClients(clients, served),
    clientCount: clients.length,
    isHeldHere: isMostly(({ reply }) => reply === 'arrived'),
    isFiltered: refused.some(({ flow }) => flow.hasError && flow.protocol === 'TCP'),
    lastMs,
  };
}

const prefixLengths = {
  IPv4: [24, 16, 8, 25, 26, 27, 28, 29, 30, 32],
  IPv6: [64, 48, 32, 112, 120, 128],
} as const;
const mostNetworks = 4;

/** Finds a few networks that have nearly all failing clients, and none that is served. */
function nameClients(failing: readonly IpAddress[], served: readonly IpAddress[]): readonly string[] {
  const [first] = failing;
  if (first === undefined) return [];
  if (failing.length === 1) return served.includes(first) ? [] : [first];
  if (served.length === 0) return [];
  const [bad, good] = [failing.slice(-100), served.slice(-100)];
  for (const prefixLength of prefixLengths[ipFamily(first)]) {
    const networkOf = (ip: IpAddress): string =>
      formatCidr({ address: maskAddress(ip, prefixLength), prefixLength });
    const spared = new Set(good.map(networkOf));
    const largest = [...Map.groupBy(bad, networkOf)]
      .filter(([network]) => !spared.has(network))
      .toSorted(([, a], [, b]) => b.length - a.length)
      .slice(0, mostNetworks);
    if (largest.flatMap(([, members]) => members).length >= 0.9 * bad.length)
      return largest.map(([network]) => network).toSorted();
  }
  return [];
}
