import { maxAddressRoles } from '#api';
import { isEqualJson, isSameList, type IpAddress } from '#base';
import { listSelectorAdmissions } from '#plan';
import { addAddressConflicts } from '../addresses/addresses-in-use.ts';
import type { AbsentDirector } from '../directors/absent-directors.ts';
import { hasProgrammed, type LiveDirector, type ProgrammedKind } from '../directors/live-directors.ts';
import type { ClusterContext, ServicesAndAddresses } from '../stores/cluster-view.ts';

/** The input of a decision (a run of `decide`) that concerns all VirtualServices: pools, nodes and directors. */
export interface DecisionContext extends ClusterContext {
  /** The nodes that should run a director but have no working one. */
  readonly absent: readonly AbsentDirector[];
}

/** Whether a change of pools, nodes or other hosts may affect the addresses of any VirtualService. */
export function affectsAllAddresses(before: DecisionContext, after: DecisionContext): boolean {
  const specsOf = ({ addressPools }: ClusterContext) =>
    addressPools.map(({ withoutStatus }) => withoutStatus);
  // Of the namespaces' labels, only one thing counts: which namespaces the selectors of the pools admit.
  const admissionsOf = (context: ClusterContext) =>
    listSelectorAdmissions(specsOf(context), context.namespaceLabels);
  // `facts` is the input of `plan` about the cluster's nodes and networks. Directors add the addresses that other hosts
  // use.
  const networkInputOf = ({ facts, directors }: ClusterContext) => addAddressConflicts(facts, directors);
  return !(
    isSameList(specsOf(before), specsOf(after)) &&
    (before.namespaceLabels === after.namespaceLabels ||
      isSameList(admissionsOf(before), admissionsOf(after))) &&
    isEqualJson(networkInputOf(before), networkInputOf(after))
  );
}

/** Whether directors have come, gone or changed their roles, which the status of every VirtualService reports. */
export function affectsAllStatuses(before: DecisionContext, after: DecisionContext): boolean {
  return !(
    isEqualJson(before.absent, after.absent) &&
    before.directors.length === after.directors.length &&
    before.directors.every((director, index) => isSameOrFurther(director, after.directors[index]))
  );
}

/**
 * Whether it is the same director in the same role, and has lost nothing that it had programmed. `programmedThrough`
 * has, for each kind, the resource version that the director has applied.
 */
function isSameOrFurther(before: LiveDirector, after: LiveDirector | undefined): boolean {
  return (
    after !== undefined &&
    isEqualJson(generalPartOf(before), generalPartOf(after)) &&
    (before.programmedThrough === undefined) === (after.programmedThrough === undefined) &&
    Object.entries(before.programmedThrough ?? {}).every(
      ([kind, version]) => version === undefined || hasProgrammed(after, kind as ProgrammedKind, version),
    )
  );
}

/**
 * Returns the part of a director's report that concerns all services. It removes the fields that are compared per
 * object or address, rather than listing the others, so that a new field cannot be forgotten.
 */
function generalPartOf(director: LiveDirector): object {
  const {
    programmedThrough: _a,
    releasing: _b,
    isReleasingTruncated: _c,
    boundVips: _d,
    addressesInUse: _e,
    ...rest
  } = director;
  // A field that is a Map has an entry for each object or address, so it is not general either.
  const isGeneral = ([, value]: readonly [string, unknown]): boolean => !(value instanceof Map);
  return {
    ...Object.fromEntries(Object.entries(rest).filter(isGeneral)),
    areRolesTruncated: rest.roles?.size === maxAddressRoles,
  };
}

/** The VirtualServices and addresses about which the same directors report something else than before. */
export function changedReports(
  before: readonly LiveDirector[],
  after: readonly LiveDirector[],
): ServicesAndAddresses {
  const prefix = 'VirtualService ';
  const pairs = before.map((director, index) => [director, after[index] ?? director] as const);
  return {
    services: pairs.flatMap(([a, b]) => [
      ...changedKeys(a.degradedServices, b.degradedServices),
      ...changedKeys(a.failedChecks ?? emptyMap, b.failedChecks ?? emptyMap),
      ...changedKeys(a.unservedServices ?? emptyMap, b.unservedServices ?? emptyMap),
      ...[
        ...changedKeys(a.refused, b.refused),
        ...changedKeys(a.problems ?? emptyMap, b.problems ?? emptyMap),
      ].flatMap((object) => (object.startsWith(prefix) ? object.slice(prefix.length) : [])),
    ]),
    addresses: pairs.flatMap(([a, b]) => [
      ...(isEqualJson(a.addressesInUse, b.addressesInUse)
        ? []
        : [...a.addressesInUse, ...b.addressesInUse].map(({ ip }) => ip)),
      ...(changedKeys(a.roles ?? emptyMap, b.roles ?? emptyMap) as readonly IpAddress[]),
    ]),
  };
}

const emptyMap: ReadonlyMap<string, unknown> = new Map();

function changedKeys(a: ReadonlyMap<string, unknown>, b: ReadonlyMap<string, unknown>): readonly string[] {
  return a === b ? [] : [...a.keys(), ...b.keys()].filter((key) => !isEqualJson(a.get(key), b.get(key)));
}
