/**
 * Faults lower the priority, and only a dead VRRP interface leaves the election, so a fault that all directors share
 * takes no VIP down. Uplinks share one instance, because NAT real servers have one gateway.
 */
import type { TrackedScriptSpec } from '#api';

/**
 * The VRRP priority of a director. A backup preempts a master with a lower one, so every step here moves VIPs. Earlier
 * releases advertise 100, 110 if preferred, and 50 if they cannot serve, and must fit in between.
 *
 * | priority | director                                                |
 * |----------|---------------------------------------------------------|
 * | 98–104   | serves everything; `Standing` and preference break ties |
 * | 97       | serves everything, but its node is cordoned             |
 * | 96       | serves everything, but lacks a subnet that another has  |
 * | 56–97    | has lost some services or links, or scripts fail        |
 * | 55       | has just started keepalived                             |
 * | 48–51    | has no heartbeat, or is isolated                        |
 * | 22–46    | the same, and has lost some services                    |
 * | 13–20    | has lost all real servers                               |
 * | 8–11     | is drained                                              |
 * | 1        | waits to join (`JoinGuard`)                             |
 */
export const basePriority = 100;
export const silenceWeight = -50;
/** Enough for a steady backup to preempt a busy master. */
export const homeWeight = 3;
/** Applies from keepalived's start until the director writes a weight. The last one may be that of a master. */
export const startingWeight = -45;
/** keepalived stops at priority 1. */
export const joiningWeight = -200;
/** keepalived goes to the FAULT state, and gives up the addresses. */
export const faultWeight = -254;

/** Larger than any difference that standing and preference make. */
const lossStep = 7;
/** A director without a heartbeat gets no preference. Its smaller steps keep it above one that has lost all. */
const silentLossStep = 5;
const mostLossSteps = 5;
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

export interface Fitness {
  readonly standing: Standing;
  /** The number of virtual services without a real server here. */
  readonly lost: number;
  /** Whether no client would get any response. */
  readonly isAllLost: boolean;
  readonly isDrained: boolean;
  /** If false, keepalived adds `silenceWeight`. */
  readonly canServe: boolean;
  /** The number of tracked scripts that fail. @default 0 */
  readonly failingScripts?: number | undefined;
}

/** Returns what the director adds to `basePriority`. Lost services count as 1, 2, up to 4, up to 8, or more. */
export function computeWeight(fitness: Fitness): number {
  const { standing, lost, isAllLost, isDrained, canServe, failingScripts = 0 } = fitness;
  const ofServices = lost === 0 ? 0 : 1 + Math.ceil(Math.log2(lost));
  const steps = Math.min(mostLossSteps, ofServices + failingScripts);
  const loss = isAllLost ? allLostWeight : -steps * (canServe ? lossStep : silentLossStep);
  return standingWeights[standing] + loss + (isDrained ? drainedWeight : 0);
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
      [...weights.values()].reduce((sum, one) => sum + one, 0),
    ),
  );
}
