import { defaultDirectorConfiguration, formatObjectRef, type DirectorConfiguration } from '#api';
import { formatCount, isEqualJson } from '#base';
import {
  formatPosition,
  groupResources,
  readManifestPaths,
  Shortlist,
  type Counts,
  type GroupedResources,
  type ManifestReading,
} from '#manifests';
import {
  computeDesiredState,
  listChecksOfSeveralPorts,
  listMixedFamilies,
  listSharedServers,
  type Allocations,
  type DesiredState,
} from '#plan';
import { describeFailover } from './host/facts.ts';
import { findSettingProblems } from './host/settings-monitor.ts';
import { emptyLedger } from './state/ledger.ts';
import { describeProblem, type FolderProblem } from './source/manifest-source.ts';

export interface Validation {
  readonly problems: readonly FolderProblem[];
  /** How many more problems there are. */
  readonly omitted: Counts;
  /** A summary such as `12 objects in 3 files`. */
  readonly summary: string;
  /** The parsed manifests, for validating objects that a director does not serve. */
  readonly reading: ManifestReading;
}

/**
 * Checks manifests one by one and together, without a kernel. Problems that depend on the host (its own addresses,
 * missing schedulers, the MTU of its uplink) are not found here.
 * @param given the configuration of `--config`. Without it, a single DirectorConfiguration among the manifests applies.
 * @param ofHost returns the configuration that applies without both
 * @throws LvsError LVS_MANIFEST_FOLDER when a folder is missing or empty.
 */
export function validateManifests(
  paths: readonly string[],
  given: DirectorConfiguration | undefined,
  ofHost?: () => DirectorConfiguration | undefined,
): Validation {
  const reading = readManifestPaths(paths);
  const written = reading.configurations;
  const known = given ?? (written.length > 1 ? undefined : (written[0]?.value ?? ofHost?.()));
  const desired = planWithoutHost(
    groupResources(reading.objects.values(), reading.brokenObjects.values()),
    known,
  );
  const refusals = listRejections(desired, reading, known);
  refusals.addOmitted(reading.omitted);
  const objects = formatCount(reading.objects.size + written.length, 'object');
  return {
    problems: [
      ...[...reading.problems, ...reading.notices].map(describeProblem),
      ...refusals.listed,
      ...(given === undefined ? [] : findSettingProblems(given)),
      ...written
        .filter(({ value }) => !isEqualJson(value, given))
        .flatMap(({ position, value }) =>
          findSettingProblems(value).map((problem) => ({ ...problem, where: formatPosition(position) })),
        ),
    ].toSorted(byPlace),
    omitted: refusals.omitted,
    summary: `${objects} in ${formatCount(reading.files.length, 'file')}`,
    reading,
  };
}

/** @param known the director's configuration, if it is known */
export function planWithoutHost(
  resources: GroupedResources,
  known: DirectorConfiguration | undefined,
  allocations: Allocations = emptyLedger.allocations,
): DesiredState {
  const configuration = known ?? defaultDirectorConfiguration();
  return computeDesiredState({
    ...resources,
    facts: {
      ownAddresses: [],
      uplinks: [],
      unavailableSchedulers: [],
      reservedCidrs: configuration.reservedCIDRs,
      hasPacketRules: configuration.netfilter !== 'Off',
      hasPrometheus: configuration.prometheus !== undefined,
      scripts: known && (known.scripts ?? []).map(({ name }) => name),
      failover: describeFailover(configuration),
    },
    allocations,
  });
}

function listRejections(
  desired: DesiredState,
  reading: ManifestReading,
  known: DirectorConfiguration | undefined,
): Shortlist<FolderProblem> {
  const list = new Shortlist<FolderProblem>();
  const hasSync =
    known !== undefined &&
    describeFailover(known) !== undefined &&
    known.failover?.synchronizeConnections === true;
  const problems = [
    ...desired.rejections,
    ...(hasSync ? listMixedFamilies(desired) : []).map((one) => ({ ...one, severity: 'warning' as const })),
    ...[...listSharedServers(desired), ...listChecksOfSeveralPorts(desired)].map((one) => ({
      ...one,
      severity: 'note' as const,
    })),
  ];
  for (const { object, path, severity, reason, message } of problems) {
    // The VirtualService has its own message, and one mistake should give one.
    if (reason === 'VirtualServiceNotAccepted') continue;
    const name = formatObjectRef(object);
    const found = reading.objects.get(name);
    list.add(severity, found?.file ?? name, () => ({
      where: found === undefined ? name : formatPosition(found.locate(path)),
      object: name,
      severity,
      reason,
      message: `${name}: ${message}`,
    }));
  }
  return list;
}

function byPlace(a: FolderProblem, b: FolderProblem): number {
  return a.where.localeCompare(b.where, 'en', { numeric: true });
}
