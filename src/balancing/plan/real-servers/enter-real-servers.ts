import { compareText } from '#base';
import { objectRefOf, type RealServerResource, type RealServerSliceResource } from '#api';
import { compareByAge } from '../age.ts';
import type { ObjectProblem, ServicePlan, VirtualServicePlan } from '../types.ts';
import { nameTargetPorts } from './nameless-ports.ts';
import { joinRealServer, fieldPathOfEndpoint } from './real-server-join.ts';
import type { RealServerEntry, RealServerContext } from './server-maker.ts';
import type { RejectionList } from '../rejections.ts';
import { warnOfSharedBackup } from './backup-servers.ts';

/** The RealServers of one VirtualService. */
export interface RealServerGroup {
  readonly realServers: readonly RealServerResource[];
  readonly slices: readonly RealServerSliceResource[];
}

/** Limits the errors reported for a RealServer with thousands of invalid endpoints. */
export const maxEndpointRejections = 50;

/** An endpoint for a kernel service, and the RealServer that it belongs to. */
interface Candidate {
  readonly entry: RealServerEntry;
  readonly resource: RealServerResource;
}

/**
 * Adds the real servers of one VirtualService to its kernel services.
 *
 * Two RealServers may briefly have the same endpoint: a label change moves a pod from one to the other, and their
 * slices are written one after the other. The RealServer in which the endpoint is Serving gets it, otherwise the older
 * one, so a pod that moves never loses its weight. The other RealServer gets an error only if the endpoint serves in
 * both.
 *
 * @returns the RealServer objects that are served, at least in part.
 */
export function addRealServers(
  plan: VirtualServicePlan,
  { realServers, slices }: RealServerGroup,
  context: RealServerContext,
  rejections: RejectionList,
): readonly RealServerResource[] {
  const winnersByService = new Map<ServicePlan, Map<string, Candidate>>(
    plan.services.map((service) => [service, new Map<string, Candidate>()]),
  );
  const displaced: Candidate[] = [];
  const problemsOf = new Map<RealServerResource, ObjectProblem[]>();
  const backups = new Set(
    realServers.flatMap(({ metadata, spec }) => (spec.backup === true ? metadata.name : [])),
  );
  const slicesByIsBackup = Map.groupBy(slices, ({ spec }) => backups.has(spec.realServerName));
  // `nameTargetPorts` assigns each target port without a name to virtual ports. That is done separately for backups and
  // regular servers.
  const slicesOf = Map.groupBy(
    [...slicesByIsBackup.values()].flatMap((tier) => nameTargetPorts(plan, realServers, tier, rejections)),
    ({ spec }) => spec.realServerName,
  );
  for (const resource of realServers) {
    // This validates the endpoints of the RealServer, and turns them into entries for the plan's kernel services.
    const { entries, problems, warning } = joinRealServer(
      resource,
      plan,
      slicesOf.get(resource.metadata.name) ?? [],
      context,
    );
    problemsOf.set(resource, [...problems]);
    if (warning !== undefined) rejections.warn(warning);
    for (const entry of entries) {
      const winners = winnersByService.get(entry.service);
      const candidate = { entry, resource };
      const currentWinner = winners?.get(entry.key);
      if (currentWinner !== undefined && compareCandidates(currentWinner, candidate) <= 0) {
        displaced.push(candidate);
        continue;
      }
      if (currentWinner !== undefined) displaced.push(currentWinner);
      winners?.set(entry.key, candidate);
    }
  }
  for (const [{ service }, winners] of winnersByService) {
    for (const [key, { entry }] of winners) service.realServers.set(key, entry.realServer);
  }
  const sharedBackups = new Map<RealServerResource, RealServerResource>();
  for (const { entry, resource } of displaced) {
    const winner = winnersByService.get(entry.service)?.get(entry.key);
    if (winner === undefined || winner.resource === resource) continue;
    // `isSorry` marks the server of a backup. The `intent` of a server is `Serving`, or else the reason why it gets
    // weight 0.
    if (entry.realServer.isSorry && winner.entry.realServer.intent === 'Serving')
      sharedBackups.set(resource, winner.resource);
    if (entry.realServer.intent !== 'Serving' || winner.entry.realServer.intent !== 'Serving') continue;
    if (resource.spec.refuse !== undefined) {
      problemsOf.get(resource)?.push({
        object: objectRefOf(resource),
        path: ['spec', 'refuse'],
        reason: 'Conflicted',
        message:
          `RealServer ${winner.resource.metadata.name} refuses clients of the same port already; give it the weight of ` +
          'both, and delete this one.',
      });
      continue;
    }
    problemsOf.get(resource)?.push({
      object: objectRefOf(resource),
      path: fieldPathOfEndpoint(resource.spec, entry.realServer.key.rip),
      reason: 'Conflicted',
      message:
        `${entry.key} behind ${entry.service.key} already belongs to RealServer ${winner.resource.metadata.name}; ` +
        'list it in one RealServer.',
      endpoint: entry.realServer.key.rip,
    });
  }
  for (const [backup, other] of sharedBackups) rejections.warn(warnOfSharedBackup(backup, other));
  const realServersInUse = new Set(
    [...winnersByService.values()]
      .flatMap((winners) => [...winners.values()])
      .map(({ resource }) => resource),
  );
  return realServers.filter((resource) => {
    const findings = problemsOf.get(resource) ?? [];
    const rejectsWholeObject = !context.hasCluster && !realServersInUse.has(resource);
    return reportProblems(
      resource,
      rejectsWholeObject ? findings.map(asObjectProblem) : findings,
      rejections,
    );
  });
}

/**
 * Turns the problem of an endpoint into a problem of its whole RealServer. This is for a RealServer in a file whose
 * addresses are all rejected, so that its last accepted version stays in effect. It does not apply in a cluster, where
 * the addresses come from the controller and not from a version of the object.
 */
function asObjectProblem({ endpoint: _all, ...finding }: ObjectProblem): ObjectProblem {
  return finding;
}

/**
 * Orders competing entries for one server: serving before backup before draining, then by age of the RealServer, then
 * by slice name for a stable order.
 */
function compareCandidates(a: Candidate, b: Candidate): number {
  return (
    rankOf(a.entry) - rankOf(b.entry) ||
    compareByAge(a.resource, b.resource) ||
    compareText(a.entry.sliceName, b.entry.sliceName)
  );
}

function rankOf({ realServer: { intent, config } }: RealServerEntry): number {
  if (intent === 'Serving') return 0;
  return config.weight > 0 ? 1 : 2;
}

/**
 * Reports each problem once, up to `maxEndpointRejections`.
 * @returns whether the RealServer is served, at least in part
 */
function reportProblems(
  resource: RealServerResource,
  findings: ObjectProblem[],
  rejections: RejectionList,
): boolean {
  const reported = new Set<string>();
  let unreportedCount = 0;
  let isServed = true;
  for (const finding of findings) {
    // The same finding recurs for every port and every slice.
    const text = `${finding.reason} ${finding.message}`;
    if (reported.has(text)) continue;
    // A problem with an `endpoint` rejects only that endpoint, and any other problem rejects the whole RealServer.
    isServed &&= finding.endpoint !== undefined;
    if (reported.size < maxEndpointRejections) rejections.reject(finding);
    else unreportedCount++;
    reported.add(text);
  }
  if (unreportedCount > 0) {
    rejections.warn({
      object: objectRefOf(resource),
      path: ['spec'],
      reason: 'MoreEndpointsRefused',
      message: `${unreportedCount} more endpoints of this RealServer are refused.`,
    });
  }
  return isServed;
}
