/**
 * The VRRP priority of a director. ARCHITECTURE.md has the ranking as a table, under "Who holds the VIP".
 *
 * Faults lower the priority instead of leaving the election, so a fault that all directors share takes no VIP down.
 * Uplinks share one instance, because NAT real servers have one gateway. A backup preempts a master with a lower
 * priority, so a changed number moves VIPs, also between the directors of two releases during an upgrade. The first
 * releases advertise 100, 110 if preferred, and 50 if they cannot serve.
 */
import type { TrackedScriptSpec } from '#api';
import { formatCount } from '#base';

export const basePriority = 100;
/** keepalived adds this while the director sends no heartbeat. */
export const silenceWeight = -50;
/** Enough for a steady backup to preempt a busy master. */
export const homeWeight = 3;
/** Applies from keepalived's start until the director writes a weight. The last one may be that of a master. */
export const startingWeight = -45;
/** keepalived stops at priority 1. */
export const joiningWeight = -200;
/** keepalived goes to the FAULT state, and gives up the addresses. */
export const faultWeight = -254;

/**
 * Faults add up, so without these limits a director with several would rank below one that serves nobody. They apply
 * before the bonus of a preferred director.
 */
const minServingPriority = 22;
const unconfirmedPriority = 21;
const maxIdlePriority = 17;

/** Larger than any difference that standing and preference make. */
const lossStep = 7;
/** A director without a heartbeat gets no preference. Its smaller steps keep it above one that has lost all. */
const silentLossStep = 5;
const maxLossSteps = 5;
const allLostWeight = -84;
const drainedWeight = -40;
const allLinksWeight = -42;

/**
 * How much a director knows about open connections. It keeps the VIPs on the master, and decides between two masters
 * that start to hear each other.
 */
const standingWeights = {
  /** It yields to a director that is in the subnets of more VIPs (`NetworkPreference`), even to a cordoned one. */
  Distant: -4,
  /** Its node is cordoned. It gets no bonus for a preference either. */
  Cordoned: -3,
  /** It has not been in contact with the network for long enough to know the connections. */
  Newcomer: -2,
  Backup: -1,
  Master: 0,
  /** A master that clients reach right now. */
  Busy: 1,
} as const;

export type Standing = keyof typeof standingWeights;

const handicapWords = {
  Isolated: 'isolated',
  NetworkUnavailable: 'node network unavailable',
  StaleObjects: 'no current objects',
} as const;

const preferenceWords = { Home: 'preferred', Priority: 'highest available priority' } as const;

/** Why a director that is not drained stops its heartbeat. */
export type Handicap = keyof typeof handicapWords;

export interface Fitness {
  /** The number of virtual services without a working real server here. */
  readonly lost: number;
  /** The number of other services whose health checks have no result yet. They count as lost. */
  readonly untested: number;
  /** Whether every service is lost, and none has a fallback such as a sorry server. */
  readonly isAllLost: boolean;
  /**
   * Whether any new client is served. With `Unconfirmed`, clients go only to servers that pass no check, which works if
   * a firewall drops just the checks.
   */
  readonly serves: 'Somebody' | 'Unconfirmed' | 'Nobody';
  readonly isDrained: boolean;
  /** False if it is drained, has a `Handicap`, or takes no part in the election. */
  readonly canServe: boolean;
  /** The number of tracked scripts that fail. */
  readonly failingScripts: number;
}

/** All that decides the priority of a running director in one VRRP instance. */
export interface DirectorState extends Fitness {
  readonly standing: Standing;
  /** Why it must not win: a tracked script with weight 0 fails, or keepalived lacks some of the addresses. */
  readonly exclusion: 'Fault' | 'Joining' | undefined;
  /** Why it is preferred. The director adds the bonus for a `Priority`, and keepalived that for a `Home`. */
  readonly preference: 'Priority' | 'Home' | undefined;
  readonly handicap: Handicap | undefined;
  /** If false, keepalived adds `silenceWeight`. */
  readonly hasHeartbeat: boolean;
  /** The number of links that keepalived tracks, and the names of those for which it adds `computeLinkWeight`. */
  readonly links: number;
  readonly deadLinks: readonly string[];
}

export interface Rank {
  /** What the director adds to `basePriority`. */
  readonly weight: number;
  /** What keepalived is expected to advertise, with the terms that it adds itself. */
  readonly priority: number;
  /** A few words such as "lost 1 service". Undefined for a director without a fault or a preference. */
  readonly reason: string | undefined;
}

export function rankDirector(state: DirectorState): Rank {
  const { exclusion, standing, preference, hasHeartbeat, links, deadLinks } = state;
  if (exclusion === 'Fault') return { weight: faultWeight, priority: 0, reason: 'a required script fails' };
  if (exclusion === 'Joining') return { weight: joiningWeight, priority: 1, reason: 'joining' };
  const ofLinks = deadLinks.length === 0 ? 0 : deadLinks.length * computeLinkWeight(links);
  const ofKeepalived = ofLinks + (hasHeartbeat ? 0 : silenceWeight);
  const sum = basePriority + computeHealth(state) + standingWeights[standing] + ofKeepalived;
  const hasBonus = preference !== undefined && standing !== 'Distant' && state.serves !== 'Unconfirmed';
  const priority = limitPriority(sum, state) + (hasBonus ? homeWeight : 0);
  return {
    weight: priority - basePriority - ofKeepalived - (preference === 'Home' ? homeWeight : 0),
    priority: Math.max(1, priority),
    reason: explainRank(state),
  };
}

/** Returns 0, or the points that faults cost. Lost services count as 1, 2, up to 4, up to 8, or more. */
export function computeHealth(fitness: Fitness): number {
  const { isAllLost, isDrained, canServe, failingScripts } = fitness;
  const lost = fitness.lost + fitness.untested;
  const ofServices = lost === 0 ? 0 : 1 + Math.ceil(Math.log2(lost));
  const steps = Math.min(maxLossSteps, ofServices + failingScripts);
  const loss = isAllLost ? allLostWeight : -steps * (canServe ? lossStep : silentLossStep);
  return loss + (isDrained ? drainedWeight : 0);
}

function limitPriority(sum: number, { serves, isDrained }: Fitness): number {
  if (isDrained) return sum;
  if (serves === 'Nobody') return Math.min(sum, maxIdlePriority);
  return serves === 'Unconfirmed' ? unconfirmedPriority : Math.max(sum, minServingPriority);
}

/** Names the faults, the worst first. A preference matters only among equally healthy directors. */
function explainRank(state: DirectorState): string | undefined {
  const { isDrained, handicap, deadLinks, isAllLost, serves, lost, untested, failingScripts, standing } =
    state;
  if (isDrained) return 'drained';
  const ofAll = serves === 'Unconfirmed' ? 'no server confirmed' : 'lost all servers';
  const faults = [
    handicap && handicapWords[handicap],
    deadLinks.length > 0 &&
      `no link on ${deadLinks.length > 2 ? `${deadLinks.length} interfaces` : deadLinks.join(' and ')}`,
    isAllLost ? ofAll : lost > 0 && `lost ${formatCount(lost, 'service')}`,
    untested > 0 && 'first checks pending',
    failingScripts > 0 && formatCount(failingScripts, 'failing script'),
    standing === 'Distant' && 'lacks a subnet',
    standing === 'Cordoned' && 'cordoned',
  ].filter(Boolean);
  return faults.length > 0 ? faults.join(', ') : state.preference && preferenceWords[state.preference];
}

/** Returns the weight of each of so many links that an instance has besides its VRRP interface. */
export function computeLinkWeight(links: number): number {
  return Math.min(-lossStep, Math.ceil(allLinksWeight / links));
}

/** Returns what tracked scripts add to a configured priority. One that is listed for several VIPs counts once. */
export function sumScriptWeights(scripts: readonly Pick<TrackedScriptSpec, 'script' | 'weight'>[]): number {
  const weights = new Map(scripts.map(({ script, weight = 0 }) => [script, weight]));
  return Math.max(
    faultWeight + 1,
    Math.min(
      253,
      [...weights.values()].reduce((sum, weight) => sum + weight, 0),
    ),
  );
}
