/**
 * Decides what a director announces, how it stands in the elections, and whether it is ready. A fault counts only
 * against a director that another one can replace, so one that all share changes nothing.
 *
 * This one verdict decides the routed VIPs, the heartbeat and `/readyz`. Directors exchange facts and never verdicts,
 * so that no two can yield to each other.
 */
import type { IpAddress, Problem } from '#base';
import type { UnfitReason } from '#failover';

/** What directors tell each other about themselves. No part depends on a verdict, except who is the master. */
export interface Fitness {
  /** Whether it has current objects, and is not drained. */
  readonly isServing: boolean;
  /** Releases up to 0.7.0 do not tell. @default false */
  readonly isDrained?: boolean;
  /** Whether it is the routed master, or without routed VIPs a VRRP master. */
  readonly isMaster: boolean;
  /** The `HostFault`s, which affect every VIP. */
  readonly faults: readonly string[];
  /** The routed VIPs for which it reaches no real server. */
  readonly lostVips: readonly string[];
  /** The routed VIPs whose clients get only sorry servers, or servers that fail their checks. @default none */
  readonly fallbackVips?: readonly string[];
  /** The pools, by name and family, that an established BGP session carries. */
  readonly announced: readonly string[];
  /** The pools for which it has sessions, and none that is established. */
  readonly interrupted: readonly string[];
}

const faultMessages = {
  NetworkUnavailable: 'its node has the condition NetworkUnavailable',
  Isolated: 'it has probably lost its network',
} as const;

export type HostFault = keyof typeof faultMessages;

export interface FitnessFacts {
  readonly own: Omit<Fitness, 'isDrained' | 'faults' | 'lostVips' | 'fallbackVips'> & {
    readonly faults: readonly HostFault[];
    readonly lostVips: readonly IpAddress[];
    readonly fallbackVips?: readonly IpAddress[];
  };
  readonly others: readonly Fitness[];
  /** Whether a director sends no report, because it is down, behind a firewall, or of an earlier release. */
  readonly hasSilent: boolean;
  /** Whether another director has been the routed master for long enough to announce every VIP. */
  readonly hasOtherMaster: boolean;
  readonly isDrained: boolean;
  /** Whether health checks are ignored. Unlike the fault `Isolated`, one namespace can cause that. */
  readonly isIsolated: boolean;
  /** Whether it should announce pools, and has no established session at all. */
  readonly isCutOff: boolean;
  /** Whether the process has just started, on a host that announces no VIP. */
  readonly isJoining: boolean;
  /** Whether it has just started, and has yet to ask BIRD. */
  readonly isBgpUnread: boolean;
  /** How far apart directors may notice that the servers of a lost VIP, or of any, fail or recover. */
  readonly skewMsOf: (vip?: IpAddress) => number;
  readonly nowMs: number;
}

export interface Verdict {
  /** The routed VIPs that it does not announce. */
  readonly withdrawn: 'All' | ReadonlySet<IpAddress>;
  /** If false, every election prefers a director that can. */
  readonly canServe: boolean;
  /** Why it cannot serve, unless it is drained. */
  readonly handicap: UnfitReason | undefined;
  /** If false, another director is preferred as the routed master. */
  readonly mayKeepRouted: boolean;
  /** Why it leaves all clients to others. It fails `/readyz`. */
  readonly unfit: Problem | undefined;
  /** Why it could not replace another director at the routers. It fails `/readyz`, so that a rollout waits. */
  readonly unrouted: string | undefined;
  /** Since when another director has been fitter, by VIP or for the host. The next call needs it. */
  readonly behindSinceMs: ReadonlyMap<IpAddress | 'Host', number>;
}

/** Directors need this long to reconcile a change and to report it. */
const slackMs = 2500;

const isSubset = (some: readonly string[], all: readonly string[]) => some.every((one) => all.includes(one));

export function judgeFitness(facts: FitnessFacts, last?: Verdict): Verdict {
  const { own, others, hasSilent, nowMs } = facts;
  const peers = listEqualOrFitter(facts);
  const fitter = peers.filter(({ faults }) => faults.length < own.faults.length);
  const heirs = peers.filter(({ announced }) => isSubset(own.announced, announced));
  const hasFitterHeir = heirs.some((heir) => fitter.includes(heir));
  const listServedElsewhere = (name: 'lostVips' | 'fallbackVips'): readonly IpAddress[] => {
    const losses = own[name]?.length
      ? heirs.map((heir) => new Set([...heir.lostVips, ...(heir[name] ?? [])]))
      : [];
    return own[name]?.filter((vip) => losses.some((lost) => !lost.has(vip))) ?? [];
  };
  const servedElsewhere = [...listServedElsewhere('lostVips'), ...listServedElsewhere('fallbackVips')];

  const behind = [...servedElsewhere, ...(fitter.length > 0 ? (['Host'] as const) : [])];
  const behindSinceMs = new Map(behind.map((key) => [key, last?.behindSinceMs.get(key) ?? nowMs]));
  const hasLasted = (vip?: IpAddress): boolean =>
    nowMs - (behindSinceMs.get(vip ?? 'Host') ?? nowMs) >= facts.skewMsOf(vip) + slackMs;
  const fault = fitter.length > 0 && (facts.isJoining || hasLasted()) ? own.faults[0] : undefined;

  // The routed master withdraws nothing, so that outdated reports cannot leave a VIP without a route.
  const mayLeave = facts.hasOtherMaster || (facts.isJoining && !own.isMaster);
  const leaves =
    (facts.isDrained && !own.isMaster && !hasLastRoute(facts)) ||
    (fault !== undefined && hasFitterHeir && mayLeave);
  const lacking = own.interrupted.find((pool) => heirs.some(({ announced }) => announced.includes(pool)));
  // Without any report, only the priorities of VRRP compare the directors.
  const isDeaf = hasSilent && others.length === 0;
  const isBehind =
    (isDeaf ? own.lostVips : servedElsewhere).length > 0 || lacking !== undefined || hasFitterHeir;
  const handicap = facts.isDrained ? undefined : findHandicap(facts, isDeaf ? own.faults[0] : fault);
  const canServe = own.isServing && handicap === undefined;
  // A drained routed master keeps its routes and refuses their clients, so even a director with a handicap replaces it.
  const replacesDrained =
    handicap !== undefined && others.some(({ isMaster, isDrained }) => isMaster && isDrained === true);
  return {
    withdrawn: leaves ? 'All' : new Set(facts.hasOtherMaster ? servedElsewhere.filter(hasLasted) : []),
    canServe,
    handicap,
    mayKeepRouted: ((canServe && !isBehind) || replacesDrained) && !facts.isCutOff,
    unfit: fault && {
      reason: fault,
      message: `This director leaves its clients to the others, because ${faultMessages[fault]}.`,
    },
    unrouted: facts.isBgpUnread
      ? 'the BGP sessions are not known yet'
      : lacking && 'another director announces a pool for which this one has no established session',
    behindSinceMs,
  };
}

function findHandicap(
  { own, isIsolated }: FitnessFacts,
  fault: HostFault | undefined,
): UnfitReason | undefined {
  return fault ?? (isIsolated ? 'Isolated' : own.isServing ? undefined : 'StaleObjects');
}

/** Whether the routed master and all serving directors have lost their sessions, so that open connections need its own. */
function hasLastRoute({ own, others }: FitnessFacts): boolean {
  const staying = others.filter(({ isServing, isMaster }) => isServing || isMaster);
  return (
    own.announced.length > 0 &&
    staying.some(({ isMaster }) => isMaster) &&
    staying.every(({ announced, interrupted }) => announced.length === 0 && interrupted.length > 0)
  );
}

/** A silent director that has won the election counts as flawless, because it would not have won with more faults. */
function listEqualOrFitter({ own, others, hasSilent }: FitnessFacts): readonly Fitness[] {
  const known = others.filter(({ isServing, faults }) => isServing && isSubset(faults, own.faults));
  if (!hasSilent || [own, ...others].some(({ isMaster }) => isMaster)) return known;
  return [
    ...known,
    { ...own, faults: [], lostVips: [], fallbackVips: [], announced: [...own.announced, ...own.interrupted] },
  ];
}
