import {
  formatObjectRef,
  isIntercepting,
  objectRefOf,
  requestedAddresses,
  type RealServerResource,
  type VirtualServiceResource,
} from '#api';
import {
  Caches,
  cacheSlot,
  ipFamily,
  isEqualJson,
  objectKey,
  parseCidr,
  withEdits,
  type PausableWork,
} from '#base';
import { hasCluster } from '../needs-cluster.ts';
import type { DesiredState, PlanInput, Rejection } from '../types.ts';
import { planVersions } from './plan-versions.ts';

const roundCachesSlot = cacheSlot<readonly Caches[]>();
const rejectionsSlot = cacheSlot<readonly Rejection[]>(isEqualJson);

/**
 * Replaces a rejected object with its last accepted version, so that a typo does not stop a working service. That
 * version is validated again against the current pools and the state of the host and cluster (`facts`), so a revoked
 * permission stays revoked. A deleted object does not fall back, because its deletion is intended. The generator yields
 * wherever the caller may let other work run.
 * @param newest the plan for the objects as they are
 */
export function* keepLastAccepted(
  newest: DesiredState,
  input: PlanInput,
  caches: Caches,
): PausableWork<DesiredState> {
  let result = newest;
  // Each round of falling back has its own caches. With shared ones, an object that stays rejected would alternate
  // between its versions, and be planned again in every reconcile.
  const slot = caches.slot(roundCachesSlot);
  const [lastRoundCaches, cachesOfRounds]: [readonly Caches[], Caches[]] = [slot.last ?? [], []];
  slot.last = undefined;
  const errorsOfReplaced = new Map<string, readonly Rejection[]>();
  let current = input;
  // A VirtualService that falls back can restore its RealServers (second round), or reclaim a port from an object that
  // took it meanwhile (third round). Each object falls back only once, so the loop terminates.
  while (cachesOfRounds.length < maxRounds) {
    const olderInput = fallBack(current, result.rejections, errorsOfReplaced, caches);
    if (olderInput === undefined) break;
    const roundCaches = lastRoundCaches[cachesOfRounds.length] ?? new Caches(cachesOfRounds.at(-1) ?? caches);
    cachesOfRounds.push(roundCaches);
    result = yield* planVersions((current = olderInput), roundCaches);
  }
  slot.last = cachesOfRounds;
  if (errorsOfReplaced.size === 0) return result;
  return {
    ...result,
    rejections: caches.keep(rejectionsSlot, mergeRejections(result.rejections, errorsOfReplaced)),
  };
}

const maxRounds = 4;

/**
 * Whether an error rejects this version of its object as a whole. An error in one endpoint does not. Nor does the error
 * of a RealServer whose VirtualService is rejected, because it is served again as soon as that VirtualService is.
 */
function rejectsVersion({ severity, reason, endpoint }: Rejection): boolean {
  return severity === 'error' && reason !== 'VirtualServiceNotAccepted' && endpoint === undefined;
}

/**
 * Puts the older versions of rejected objects into the input, and the errors of their newest versions into
 * `errorsOfReplaced`.
 * @returns undefined if no further rejected object has an older version
 */
function fallBack(
  input: PlanInput,
  rejections: readonly Rejection[],
  errorsOfReplaced: Map<string, readonly Rejection[]>,
  caches: Caches,
): PlanInput | undefined {
  const { lastAccepted, facts } = input;
  if (lastAccepted === undefined) return undefined;
  const count = errorsOfReplaced.size;
  const restoreOlderVersions = <Kind extends VirtualServiceResource | RealServerResource>(
    kind: Kind['kind'],
    [present, accepted]: readonly [ReadonlyMap<string, Kind>, ReadonlyMap<string, Kind>],
    adapt = (_newest: Kind, older: Kind) => older,
  ): ReadonlyMap<string, Kind> => {
    const edits = new Map<string, Kind>();
    const errors = rejections.filter(
      (rejection) => rejection.object.kind === kind && rejectsVersion(rejection),
    );
    for (const [name, objectErrors] of Map.groupBy(errors, ({ object }) => objectKey(object))) {
      const [newest, older] = [present.get(name), accepted.get(name)];
      if (newest === undefined || older === undefined || older === newest) continue;
      const ref = formatObjectRef(objectRefOf(newest));
      if (errorsOfReplaced.has(ref)) continue;
      errorsOfReplaced.set(ref, objectErrors);
      edits.set(name, adapt(newest, older));
    }
    return withEdits(present, edits);
  };
  const services = [input.virtualServices, lastAccepted.virtualServices] as const;
  const virtualServices = restoreOlderVersions('VirtualService', services, (newest, older) =>
    hasCluster(facts) ? caches.memo(withNewestSourceRanges, newest, older) : older,
  );
  const realServers = restoreOlderVersions('RealServer', [input.realServers, lastAccepted.realServers]);
  return errorsOfReplaced.size === count ? undefined : { ...input, virtualServices, realServers };
}

/** Source ranges that match no client. */
const noClient = { IPv4: parseCidr('0.0.0.0/32'), IPv6: parseCidr('::/128') };

/**
 * Gives an older version the newest source ranges, so that a mistake elsewhere in the object does not leave the service
 * open. A family without a range admits no client. If the newest version has no ranges at all, the old ones stay,
 * because their removal may be part of the mistake.
 */
function withNewestSourceRanges(
  { spec }: VirtualServiceResource,
  older: VirtualServiceResource,
): VirtualServiceResource {
  // In an intercepting service, the ranges select whose traffic is intercepted, and lock nobody out.
  if (spec.sourceRanges.length === 0 || isIntercepting(older.spec)) return older;
  const families = new Set(requestedAddresses(older.spec).map(({ family }) => family));
  const usableRanges = spec.sourceRanges.filter(({ address }) => families.has(ipFamily(address)));
  const closedFamilies = [...families].filter(
    (family) => !usableRanges.some(({ address }) => ipFamily(address) === family),
  );
  const sourceRanges = [...usableRanges, ...closedFamilies.map((family) => noClient[family])];
  return isEqualJson(sourceRanges, older.spec.sourceRanges)
    ? older
    : { ...older, spec: { ...older.spec, sourceRanges } };
}

/** Adds the errors of the new versions, with a note where the old version still serves. */
function mergeRejections(
  finalRejections: readonly Rejection[],
  errorsOfReplaced: ReadonlyMap<string, readonly Rejection[]>,
): readonly Rejection[] {
  const rejectedNow = new Set(
    finalRejections
      .filter(({ severity, endpoint }) => severity === 'error' && endpoint === undefined)
      .map(({ object }) => formatObjectRef(object)),
  );
  const newVersionErrors = [...errorsOfReplaced].flatMap(([ref, rejections]) =>
    rejections.map((rejection) =>
      rejectedNow.has(ref)
        ? rejection
        : { ...rejection, message: `${rejection.message} Until then the previous version stays in effect.` },
    ),
  );
  return [
    ...finalRejections.filter(({ object }) => !errorsOfReplaced.has(formatObjectRef(object))),
    ...newVersionErrors,
  ];
}
