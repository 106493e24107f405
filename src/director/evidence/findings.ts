import { formatCidr, ipFamily, maskAddress, type IpAddress } from '#base';
import type { Flow } from '#capture';
import {
  findPartialFailure,
  findTotalFailure,
  hasRecovered,
  minFailureShare,
  listFailed,
  listSettledTrials,
  type Trial,
} from './failing-run.ts';
import { handshakeMs, isFault, type TrafficFault } from './outcome.ts';

/**
 * The outcome of one stage of a sampled connection (`flow`): its handshake, the server's response, or the delivery of
 * that response. In this file, attempts are settled once their outcome is known, and a run is a series of settled
 * attempts with enough failures for a report.
 */
export interface Attempt extends Trial {
  readonly flow: Flow;
  /** By `formatRealServerKey`. */
  readonly server: string | undefined;
}

/** A fault of one real server that sampled traffic shows. Times are monotonic. */
export interface Finding {
  readonly fault: TrafficFault;
  /** The share of the server's sampled new connections that fail. */
  readonly share: number;
  /** The clients that fail, as an address or as networks; empty if they have nothing in common. */
  readonly clients: readonly string[];
  readonly clientCount: number | undefined;
  /** Whether only one address fails, on every server, while others are served. */
  readonly mayBeBan?: boolean | undefined;
  /** Whether the server's replies reach the director and do not leave it. */
  readonly areRepliesStuck: boolean;
  /** Whether TCP clients get ICMP errors, which a closed port never sends. */
  readonly isFiltered?: boolean;
  readonly lastMs: number;
}

export type Findings = ReadonlyMap<string, Finding>;

/** How long a finding lasts without another failure. */
export const findingLifetimeMs = 60_000;
/**
 * A partial fault becomes a total one only after this many failures in a row. A server that fails half of its clients
 * hardly ever has so many by chance.
 */
const minInRowAfterPartial = 16;
/**
 * A lone SYN is one from an unknown address that fails and is not repeated. This many of them in a sample are a SYN
 * flood. They then do not count as failures of a server, even if no client is served.
 */
const floodAttempts = 500;
/**
 * Failures on a port count only after this many attempts. Clients return to their port, whereas a scanner tries each
 * once or twice.
 */
const minAttemptsPerPort = 3;
/**
 * The failures of a single client address are reported once their share of all connections reaches `first`. The report
 * lasts until that share falls below `lasting`.
 */
const dominantClientShare = { first: 0.85, lasting: 0.6 };

/**
 * Leaves out failures that say nothing about a server: scans of closed ports, and lone SYNs, which come from unknown
 * addresses and are not repeated. Lone SYNs do count if nobody is served, or if one server has hardly any, because a
 * flood would hit all servers alike.
 */
export function ignoreScansAndLoneSyns(
  attempts: readonly Attempt[],
  isKnown: (client: IpAddress) => boolean,
): readonly Attempt[] {
  const byPort = Map.groupBy(attempts, ({ flow }) => flow.port);
  const withoutScans = attempts.filter(
    ({ outcome, flow }) => !isFault(outcome) || (byPort.get(flow.port)?.length ?? 0) >= minAttemptsPerPort,
  );
  const isLoneSyn = ({ outcome, flow }: Attempt): boolean =>
    isFault(outcome) && outcome !== 'ConnectionsRefused' && !flow.isSynRepeated && !isKnown(flow.client);
  const loneSyns = withoutScans.filter(isLoneSyn);
  const sinceFirstLoneSyn = listSettledTrials(withoutScans).filter(
    ({ atMs }) => atMs >= (loneSyns[0]?.atMs ?? Infinity),
  );
  const isNobodyServed =
    loneSyns.length < floodAttempts && sinceFirstLoneSyn.every(({ outcome }) => isFault(outcome));
  const hasUnaffectedServer =
    new Set(loneSyns.map(({ flow }) => flow.client)).size > 1 &&
    [...Map.groupBy(sinceFirstLoneSyn, ({ server }) => server)].some(
      ([server, serverAttempts]) =>
        server !== undefined &&
        serverAttempts.length >= 8 &&
        serverAttempts.filter(isLoneSyn).length / serverAttempts.length <
          loneSyns.length / sinceFirstLoneSyn.length / 8,
    );
  return isNobodyServed || hasUnaffectedServer
    ? withoutScans
    : withoutScans.filter((attempt) => !isLoneSyn(attempt));
}

/** Finds the servers that fail at one stage of their connections. */
export function updateFindings(before: Findings, attempts: readonly Attempt[], nowMs: number): Findings {
  const assigned = attempts.filter(({ server }) => server !== undefined);
  const byServer = Map.groupBy(assigned, ({ server = '' }) => server);
  // While no server serves, the failures of all servers are counted together. With few clients and many servers, no
  // single server would have enough.
  const pooledFailures = Map.groupBy(
    findTotalFailure(listSettledTrials(assigned)) ?? [],
    ({ server }) => server,
  );
  const findings = new Map([...before].filter(([, { lastMs }]) => nowMs - lastMs <= findingLifetimeMs));
  for (const [server, serverAttempts] of byServer) {
    const settled = listSettledTrials(serverAttempts);
    const oldFinding = findings.get(server);
    if (oldFinding !== undefined && hasRecovered(settled, oldFinding.share)) {
      findings.delete(server);
      continue;
    }
    const share = oldFinding === undefined ? minFailureShare : minFailureShare / 2;
    // The sample can lack a client's ACK, and such a connection counts as served even if it has failed. That could hide
    // failures, so the connections whose whole handshake was captured are first tested on their own. `plainSeenMs` says
    // until when the sample has had all packets without SYN, FIN or RST.
    const fullyObserved = settled.filter(({ flow }) => flow.plainSeenMs >= handshakeMs);
    const failuresInRow = findTotalFailure(settled) ?? pooledFailures.get(server);
    const isStreakByChance =
      oldFinding !== undefined &&
      oldFinding.share < 1 &&
      (failuresInRow?.length ?? 0) < Math.min(minInRowAfterPartial, settled.length);
    const run =
      (isStreakByChance ? undefined : failuresInRow) ??
      findPartialFailure(fullyObserved, share) ??
      findPartialFailure(settled, share);
    const finding =
      run &&
      (isServerAtFault(run, assigned, share)
        ? describeRun(run)
        : describeDominantClient(run, assigned, oldFinding));
    const isOngoing = failuresInRow !== undefined && finding?.lastMs !== oldFinding?.lastMs;
    if (finding !== undefined && (isOngoing || !isEnding(oldFinding, settled))) findings.set(server, finding);
    else if (run !== undefined && finding === undefined) findings.delete(server);
  }
  return findings;
}

/**
 * Whether a total failure is ending, so that its first successes must not be read as a partial failure. They mix with
 * the failures of clients that connected before the repair, and give up after it.
 */
function isEnding(old: Finding | undefined, settled: readonly Attempt[]): boolean {
  return (
    old?.share === 1 && listFailed(settled).every(({ flow }) => flow.startMs <= old.lastMs + handshakeMs)
  );
}

/**
 * Whether the failures are the server's fault, and not that of one client. Each client address counts once, however
 * often it retries. A client that fails on every server while others are served is probably banned.
 */
function isServerAtFault(
  run: readonly Attempt[],
  serviceAttempts: readonly Attempt[],
  share: number,
): boolean {
  const byClient = [...Map.groupBy(run, ({ flow }) => flow.client).values()];
  const votes = byClient.reduce(
    (sum, clientAttempts) => sum + listFailed(clientAttempts).length / clientAttempts.length,
    0,
  );
  if (votes < share * byClient.length) return false;
  const [first, ...failed] = listFailed(run);
  if (first === undefined || failed.some(({ flow }) => flow.client !== first.flow.client)) return true;
  const laterAttempts = serviceAttempts.filter(({ atMs }) => atMs > first.atMs);
  const clientAttempts = laterAttempts.filter(({ flow }) => flow.client === first.flow.client);
  if (clientAttempts.some(({ outcome }) => outcome === 'served')) return true;
  const failingServers = new Set(listFailed(clientAttempts).map(({ server }) => server));
  return (
    byClient.length === 1 &&
    !laterAttempts.some(({ outcome, server }) => outcome === 'served' && failingServers.has(server))
  );
}

/**
 * Reports the failures of a single address if it makes nearly all connections. It may be a proxy with many clients
 * behind it.
 */
function describeDominantClient(
  run: readonly Attempt[],
  serviceAttempts: readonly Attempt[],
  old: Finding | undefined,
): Finding | undefined {
  const finding = describeRun(run);
  const [first] = listFailed(run);
  if (first === undefined || finding?.clientCount !== 1) return undefined;
  const laterAttempts = listSettledTrials(serviceAttempts).filter(({ atMs }) => atMs >= first.atMs);
  const share =
    listFailed(laterAttempts).filter(({ flow }) => flow.client === first.flow.client).length /
    laterAttempts.length;
  const minShare = old?.mayBeBan === true ? dominantClientShare.lasting : dominantClientShare.first;
  return share >= minShare && share < 1 ? { ...finding, share, mayBeBan: true } : undefined;
}

/** Summarises a run as a finding: its most common fault, the share of failures, and the clients that fail. */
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
    // `arrived` means that the server's SYN-ACK has reached this host, and has not passed on to the client.
    areRepliesStuck: isMostly(({ reply }) => reply === 'arrived'),
    isFiltered: refused.some(({ flow }) => flow.hasIcmpError && flow.protocol === 'TCP'),
    lastMs,
  };
}

const prefixLengths = {
  IPv4: [24, 16, 8, 25, 26, 27, 28, 29, 30, 32],
  IPv6: [64, 48, 32, 112, 120, 128],
} as const;
const maxNetworks = 4;

/** Finds a few networks that have nearly all failing clients, and none that is served. */
function nameClients(failing: readonly IpAddress[], served: readonly IpAddress[]): readonly string[] {
  const [first] = failing;
  if (first === undefined) return [];
  if (failing.length === 1) return served.includes(first) ? [] : [first];
  if (served.length === 0) return [];
  const [recentFailing, recentServed] = [failing.slice(-100), served.slice(-100)];
  for (const prefixLength of prefixLengths[ipFamily(first)]) {
    const networkOf = (ip: IpAddress): string =>
      formatCidr({ address: maskAddress(ip, prefixLength), prefixLength });
    const servedNetworks = new Set(recentServed.map(networkOf));
    const largest = [...Map.groupBy(recentFailing, networkOf)]
      .filter(([network]) => !servedNetworks.has(network))
      .toSorted(([, a], [, b]) => b.length - a.length)
      .slice(0, maxNetworks);
    if (largest.flatMap(([, members]) => members).length >= 0.9 * recentFailing.length)
      return largest.map(([network]) => network).toSorted();
  }
  return [];
}
