import { defaultDirectorConfiguration, formatObjectRef, type DirectorConfiguration } from '#api';
import { formatCount, isEqualJson } from '#base';
import {
  formatPosition,
  groupResources,
  readManifestPaths,
  CappedProblemList,
  type SeverityCounts,
  type GroupedResources,
  type ManifestReading,
} from '#manifests';
import {
  computeDesiredState,
  warnOfMultiPortChecks,
  warnOfMixedFamilies,
  warnOfSharedServers,
  type Allocations,
  type DesiredState,
} from '#plan';
import { describeFailover } from './host/facts.ts';
import { findSettingProblems } from './host/settings-monitor.ts';
import { emptyLedger } from './state/ledger.ts';
import { describeProblem, type FolderProblem } from './source/manifest-source.ts';

export interface Validation {
  readonly problems: readonly FolderProblem[];
  /** The number of further problems, which were left out of the list. */
  readonly omitted: SeverityCounts;
  /** A summary such as `12 objects in 3 files`. */
  readonly summary: string;
  /** The parsed manifests, for validating objects that a director does not serve. */
  readonly reading: ManifestReading;
}

/**
 * Checks manifests one by one and together, without a kernel. Problems that depend on the host (its own addresses,
 * missing schedulers, the MTU of its uplink) are not found here.
 * @param explicitConfiguration that of `--config`. Without it, a single DirectorConfiguration among the manifests
 * applies.
 * @param readHostConfiguration returns the configuration that applies if there is neither
 * @throws LvsError LVS_MANIFEST_FOLDER when a folder is missing or empty.
 */
export function validateManifests(
  paths: readonly string[],
  explicitConfiguration: DirectorConfiguration | undefined,
  readHostConfiguration?: () => DirectorConfiguration | undefined,
): Validation {
  const reading = readManifestPaths(paths);
  const manifestConfigurations = reading.configurations;
  const knownConfiguration =
    explicitConfiguration ??
    (manifestConfigurations.length > 1
      ? undefined
      : (manifestConfigurations[0]?.value ?? readHostConfiguration?.()));
  const desired = planWithoutHost(
    groupResources(reading.objects.values(), reading.brokenObjects.values()),
    knownConfiguration,
  );
  const rejections = listRejections(desired, reading, knownConfiguration);
  rejections.addOmitted(reading.omittedCounts);
  const objects = formatCount(reading.objects.size + manifestConfigurations.length, 'object');
  return {
    problems: [
      ...[...reading.problems, ...reading.notices].map(describeProblem),
      ...rejections.listed,
      ...(explicitConfiguration === undefined ? [] : findSettingProblems(explicitConfiguration)),
      ...manifestConfigurations
        .filter(({ value }) => !isEqualJson(value, explicitConfiguration))
        .flatMap(({ position, value }) =>
          findSettingProblems(value).map((problem) => ({ ...problem, where: formatPosition(position) })),
        ),
    ].toSorted(byLocation),
    omitted: rejections.omitted,
    summary: `${objects} in ${formatCount(reading.files.length, 'file')}`,
    reading,
  };
}

/**
 * Computes the desired state as if for a host without addresses or uplinks.
 * @param knownConfiguration the director's configuration, or undefined if it is not known
 */
export function planWithoutHost(
  resources: GroupedResources,
  knownConfiguration: DirectorConfiguration | undefined,
  allocations: Allocations = emptyLedger.allocations,
): DesiredState {
  const configuration = knownConfiguration ?? defaultDirectorConfiguration();
  return computeDesiredState({
    ...resources,
    facts: {
      ownAddresses: [],
      uplinks: [],
      unavailableSchedulers: [],
      reservedCidrs: configuration.reservedCIDRs,
      hasPacketRules: configuration.netfilter !== 'Off',
      hasPrometheus: configuration.prometheus !== undefined,
      scripts: knownConfiguration && (knownConfiguration.scripts ?? []).map(({ name }) => name),
      failover: describeFailover(configuration),
    },
    allocations,
  });
}

function listRejections(
  desired: DesiredState,
  reading: ManifestReading,
  knownConfiguration: DirectorConfiguration | undefined,
): CappedProblemList<FolderProblem> {
  const list = new CappedProblemList<FolderProblem>();
  const hasSync =
    knownConfiguration !== undefined &&
    describeFailover(knownConfiguration) !== undefined &&
    knownConfiguration.failover?.synchronizeConnections === true;
  // Three checks add to the rejections of the plan. With connection sync, servers of another IP family than their VIP's
  // get a warning, because the kernel allows either such servers or sync daemons. NAT servers that several virtual
  // ports share get a note, and so do health checks that cover several ports.
  const problems = [
    ...desired.rejections,
    ...(hasSync ? warnOfMixedFamilies(desired) : []).map((problem) => ({
      ...problem,
      severity: 'warning' as const,
    })),
    ...[...warnOfSharedServers(desired), ...warnOfMultiPortChecks(desired)].map((problem) => ({
      ...problem,
      severity: 'note' as const,
    })),
  ];
  for (const { object, path, severity, reason, message } of problems) {
    // A RealServer of a rejected VirtualService is not reported. The VirtualService has its own message, and one
    // mistake should give only one message.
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

function byLocation(a: FolderProblem, b: FolderProblem): number {
  return a.where.localeCompare(b.where, 'en', { numeric: true });
}
