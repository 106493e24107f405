import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { productFile } from '../../lab/director-process.ts';
import { until } from '../../support/until.ts';
import { outcomeExceptions } from '../exceptions.ts';
import { earlierReleases, locateRelease, type Release } from '../releases.ts';
import { comparedReleases } from '../tested-releases.ts';

/** Who is served, as clients see it. */
export type Outcome = Readonly<Record<string, string | number | boolean>>;

export interface Upgradable {
  program: string;
  readonly log: string;
  start(): unknown;
  stop(): unknown;
}

interface Site {
  /** In the order of the upgrade. */
  readonly processes: readonly Upgradable[];
  observe(): Promise<Outcome>;
}

interface Comparison {
  /** The outcome under today's build. A release must have the same, but for its entries in exceptions.ts. */
  readonly right: Outcome;
  /** @default all since 0.2.0 */
  readonly releases?: readonly Release[];
  /** Whether CI runs it too, from the previous release. */
  readonly isInCi?: true;
  /** Starts the processes of a release. */
  setUp(program: string, context: TestContext): Promise<Site>;
}

/** For a set-up that older releases cannot run. Unlike a written list, this gains each new release. */
export function releasesSince(first: Release): readonly Release[] {
  return earlierReleases.slice(earlierReleases.indexOf(first));
}

/** Runs one set-up under each release, upgrades it in place, and compares the outcomes. */
export function compareOutcomes(name: string, comparison: Comparison): void {
  const { right, releases, isInCi = false } = comparison;
  for (const release of comparedReleases(isInCi).filter((one) => releases?.includes(one) ?? true))
    test(`${name}, from ${release}`, async (context) => {
      const site = await comparison.setUp(locateRelease(release).program, context);
      const excepted = outcomeExceptions.filter(
        (one) => one.setUp === name && one.releases.includes(release),
      );
      await expectOutcome(site, Object.assign({ ...right }, ...excepted.map(({ was }) => was)), release);
      for (const one of site.processes) {
        await one.stop();
        one.program = productFile;
        await one.start();
      }
      await expectOutcome(site, right, 'this build');
    });
}

/** The outcome must last, because the kernel and HAProxy show that of the earlier process for a while. */
async function expectOutcome(site: Site, expected: Outcome, who: string): Promise<void> {
  let outcome: Outcome | undefined;
  const isExpected = async () => isDeepStrictEqual((outcome = await site.observe()), expected);
  await until(`the outcome under ${who} is ${JSON.stringify(expected)}`, isExpected, {
    timeoutMs: 90_000,
    intervalMs: 1000,
    seen: () => [JSON.stringify(outcome), ...site.processes.map(({ log }) => log.slice(-1500))].join('\n'),
  });
  await sleep(12_000);
  assert.deepEqual(await site.observe(), expected, `the outcome under ${who} does not last`);
}
