import { earlierReleases, previousRelease, type Release } from './releases.ts';

export type UpgradeFrom = 'latest' | 'older';

/** The first release with failover and an L7 switch. */
export const firstWithFailover: Release = '0579a42';

/** The releases whose outcomes this run compares with today's. The long run takes all since 0.2.0. */
export function comparedReleases(
  isInCi: boolean,
  from = process.env['LVS_UPGRADE_FROM'],
): readonly Release[] {
  if (from === 'older') return earlierReleases.slice(earlierReleases.indexOf('ca8c528'));
  return isInCi ? [previousRelease] : [];
}

/**
 * The releases that this run upgrades from.
 * @param since leaves out the releases before this one
 */
export function testedReleases(
  since: Release = 'd7cb47d',
  from = process.env['LVS_UPGRADE_FROM'] ?? 'latest',
): readonly Release[] {
  return earlierReleases
    .slice(earlierReleases.indexOf(since))
    .filter((release) => (release === previousRelease) === (from === 'latest'));
}
