import { listEntries } from '../../../../src/l7/switch/configuration/route-map.ts';
import { describeRoutes } from '../../../../src/l7/switch/desired/describe-routes.ts';
import type { DesiredSwitchState } from '../../../../src/l7/switch/desired/desired-state.ts';

/** A desired state without what depends on the order of work: the numbers of new backends, and the order of lists. */
export function comparable(desired: DesiredSwitchState) {
  const { allocations, configuration, rows, checks, weightedPools, rejections, ...others } = desired;
  const named = (value: string) =>
    value.replaceAll(/(?<=(?:^|[|:])u?)b(\d+)/g, (_, number) => `<${allocations[number - 1]?.key}>`);
  const entries = listEntries(rows);
  return {
    ...others,
    listeners: configuration.listeners,
    conditionLists: configuration.conditionLists,
    entryCount: entries.length,
    entries: new Map(entries.map(([key, value]) => [key, named(value)])),
    backends: new Map(
      configuration.backends.flatMap(({ slots, lines, weights }, index) => {
        const { key, name } = allocations[index];
        return key === undefined ? [] : [[key, [name, lines, weights, new Set(slots.filter(Boolean))]]];
      }),
    ),
    description: describeRoutes(desired),
    // The beginning matters only while a check is new.
    checks: new Map(checks.map((check) => [check.id, { ...check, start: undefined }])),
    weightedPools: new Map(weightedPools.map((pool) => [pool.key, pool])),
    rejections: rejections.map((refusal) => JSON.stringify(refusal)).toSorted(),
  };
}
