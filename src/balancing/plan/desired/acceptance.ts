import type { VirtualAddressSpec, VirtualServiceResource } from '#api';
import {
  cacheSlot,
  emptyMap,
  flatten,
  isEqualJson,
  hasSameFields,
  isSameList,
  keepIfEqual,
  listEdits,
  objectKey,
  withEdits,
  type Caches,
  type IpAddress,
  type PausableWork,
} from '#base';
import type { VipBinding } from '#host-network/pure';
import { editRecords, listChangedKeys } from '../addresses/address-records.ts';
import { acceptFloatingAddresses } from '../addresses/floating-addresses.ts';
import { namedAddresses } from '../addresses/served-addresses.ts';
import { listVipsWithoutUplink, placeServedVip, placeVip } from '../addresses/vip-placement.ts';
import { checkStandaloneNamespaceSelector } from '../needs-cluster.ts';
import { RejectionList } from '../rejections.ts';
import { withServerList } from '../services/service-plan.ts';
import type {
  AcceptedServices,
  AddressRecords,
  DirectorFacts,
  PlanInput,
  Rejection,
  VirtualServicePlan,
} from '../types.ts';
import {
  AddressTies,
  isDecidedAsWhole,
  listCompetedAddresses,
  type AcceptanceScope,
} from './acceptance-scope.ts';
import { decideAcceptance, listServerAddresses, addWarnings } from './accepted-services.ts';
import { findAffectedServices, listMentions } from './host-changes.ts';
import type { HostPlanInputs } from './host-rules.ts';
import { listInterceptions } from '../host/interceptions.ts';

/** Which VirtualServices are accepted and which are rejected, and the input from which that was decided. */
interface Decisions extends Pick<AcceptedServices, 'plans' | 'poolNames' | 'allocations'> {
  readonly input: PlanInput;
  /** What planning derives from the host's facts and the pools alone. These are no iptables rules. */
  readonly rules: HostPlanInputs;
  /** Whether all VirtualServices were decided together (`isDecidedAsWhole`). */
  readonly isDecidedTogether: boolean;
  /** Only for the VirtualServices that have any. */
  readonly rejections: ReadonlyMap<string, readonly Rejection[]>;
  /** The addresses of real servers. Set only if a pool has searched for a free address, and so had to skip them. */
  readonly serverAddresses: readonly IpAddress[] | undefined;
}

const lastDecisions = cacheSlot<Decisions>();
const lastFloating = cacheSlot<AcceptedServices['floating']>((a, b) => isEqualJson([...a], [...b]));
const lastNetwork =
  cacheSlot<Pick<DirectorFacts, 'uplinks' | 'knownUplinks' | 'defaultDevices'>>(isEqualJson);
const lastPoolRejections = cacheSlot<readonly Rejection[]>(isEqualJson);
const lastAcceptance = cacheSlot<AcceptedServices>();

/**
 * Decides again which of the VirtualServices that a change touches are accepted, and chooses the interfaces of their
 * VIPs. Like every `PausableWork` generator, it yields wherever the caller may let other work run.
 */
export function* acceptServices(
  input: PlanInput,
  rules: HostPlanInputs,
  caches: Caches,
): PausableWork<AcceptedServices> {
  const slot = caches.slot(lastDecisions);
  const { plans, poolNames, rejections, allocations } = (slot.last = yield* decide(
    input,
    rules,
    slot.last,
    caches,
  ));
  const poolWarnings = new RejectionList();
  if (!rules.hasCluster) addWarnings(input.addressPools.map(checkStandaloneNamespaceSelector), poolWarnings);
  // Floating addresses are those that directors hold without a VirtualService.
  const floating = caches.keep(
    lastFloating,
    acceptFloatingAddresses(input.addressPools, rules, poolWarnings),
  );
  const vips = caches.tally(vipsOf, plans);
  const { uplinks, knownUplinks, defaultDevices } = input.facts;
  const network = caches.keep(lastNetwork, { uplinks, knownUplinks, defaultDevices });
  const bindingsByVip = caches.map(bindingsOfVip, caches.join(vipPurposeOf, [vips, floating]), {
    network,
    pools: rules.placement,
  });
  return caches.keep(lastAcceptance, {
    plans,
    vips,
    poolNames,
    bindings: caches.memo(flatten<VipBinding>, bindingsByVip, {}),
    floating,
    vipsWithoutUplink: [
      ...caches.map(findVipWithoutUplink, bindingsByVip, { pools: rules.placement }).values(),
    ],
    // Interceptions are the services that have destination networks instead of VIPs.
    interceptions: listInterceptions({ plans, poolNames }, input, caches),
    rejections: [...caches.keep(lastPoolRejections, poolWarnings.list), ...flatten(rejections)],
    allocations,
  });
}

function* decide(
  input: PlanInput,
  rules: HostPlanInputs,
  last: Decisions | undefined,
  caches: Caches,
): PausableWork<Decisions> {
  const isDecidedTogether = isDecidedAsWhole(input, rules, caches);
  const scopes = findScopes({ input, rules, isDecidedTogether }, last, caches);
  if (last !== undefined && scopes === undefined) return { ...last, input, rules };
  let { plans = emptyMap, poolNames = emptyMap, rejections = emptyMap } = last ?? {};
  let { marks } = input.allocations;
  let serverAddresses: readonly IpAddress[] | undefined;
  const records = new Map<string, VirtualAddressSpec | undefined>();
  for (const { names, addresses } of scopes ?? []) {
    const decided = decideAcceptance(rules, {
      ...input,
      virtualServices: [...names].flatMap((name) => input.virtualServices.get(name) ?? []),
      allocations: { addresses: pickRecords(addresses, (ip) => input.allocations.addresses[ip]), marks },
      addressRecords: pickRecords(addresses, (ip) => input.addressRecords.get(ip)),
      serverAddresses: () => (serverAddresses = listServerAddresses(input, rules.pools)),
    });
    plans = replaceScope(plans, names, decided.plans, isSamePlan);
    poolNames = replaceScope(poolNames, names, decided.poolNames, isEqualJson);
    rejections = replaceScope(
      rejections,
      names,
      Map.groupBy(decided.rejections, ({ object }) => objectKey(object)),
      isEqualJson,
    );
    marks = keepIfEqual(marks, decided.allocations.marks);
    for (const ip of [...addresses, ...Object.keys(decided.allocations.addresses)])
      records.set(ip, decided.allocations.addresses[ip]);
    caches.visits.count += names.size;
    yield;
  }
  const edited = { addresses: editRecords(input.allocations.addresses, records, caches), marks };
  // `input.allocations` comes from the ledger, which may not have the last result yet. An equal result then keeps the
  // identity of the last one.
  const lastResult = last?.allocations === input.allocations ? undefined : last?.allocations;
  const allocations = hasSameFields(input.allocations, edited)
    ? input.allocations
    : keepIfEqual(lastResult, edited);
  return { input, rules, isDecidedTogether, plans, poolNames, rejections, allocations, serverAddresses };
}

/**
 * Returns the groups of VirtualServices that must be decided again, or undefined if the last decisions stand. The
 * members of a group (a scope) share addresses, and different groups do not affect each other.
 */
function findScopes(
  { input, rules, isDecidedTogether }: Pick<Decisions, 'input' | 'rules' | 'isDecidedTogether'>,
  last: Decisions | undefined,
  caches: Caches,
): Iterable<AcceptanceScope> | undefined {
  const { virtualServices, addressRecords, allocations, resync = [] } = input;
  const edits = listEdits(last?.input.virtualServices, virtualServices);
  const isSame =
    last?.rules === rules && edits.length === 0 && hasSameFields(inputsOf(last.input), inputsOf(input));
  if (last === undefined || last.isDecidedTogether || isDecidedTogether) {
    const lastServerAddresses = last?.serverAddresses;
    if (
      isSame &&
      (lastServerAddresses === undefined ||
        isSameList(lastServerAddresses, listServerAddresses(input, rules.pools)))
    )
      return undefined;
    const names = new Set([...virtualServices.keys(), ...(last?.input.virtualServices.keys() ?? [])]);
    return [{ names, addresses: new Set([...Object.keys(allocations.addresses), ...addressRecords.keys()]) }];
  }
  if (isSame && resync.length === 0) return undefined;
  const ties = new AddressTies(input, caches);
  const servicesByDependency = caches.index(mentionsOf, virtualServices);
  const addresses = [
    ...edits.flatMap(({ oldValue }) => listCompetedAddresses(oldValue)),
    ...listEdits(last.input.addressRecords, addressRecords).map(({ key }) => key),
    // The ledger normally has what the last decisions have allocated, so few keys differ.
    ...listChangedKeys(last.allocations.addresses, allocations.addresses).filter(
      (ip) => !isNowServed(last.allocations.addresses[ip], allocations.addresses[ip]),
    ),
  ];
  return ties.listScopes([
    ...edits.map(({ key }) => key),
    ...addresses.flatMap((ip) => ties.usersOf(ip)),
    // The key of a firewall mark begins with the `namespace/name` of its VirtualService.
    ...listChangedKeys(last.allocations.marks, allocations.marks).flatMap((key) => key.split(' ', 1)),
    ...(allocations === last.input.allocations ? [] : caches.map(findError, last.rejections).keys()),
    ...(findAffectedServices(last.rules, rules, () => servicesByDependency) ?? virtualServices.keys()),
    ...resync,
  ]);
}

/**
 * Whether a record differs only in that its single holder is now marked `served`. That happens after each new address
 * is bound, and needs no new decision.
 */
function isNowServed(before: VirtualAddressSpec | undefined, after: VirtualAddressSpec | undefined): boolean {
  return (
    before?.holders.length === 1 &&
    isEqualJson({ ...before, holders: [{ ...before.holders[0], served: true }] }, after)
  );
}

function inputsOf({
  addressRecords,
  allocations,
  releases,
  wantedAddresses,
  otherAddresses,
}: PlanInput): object {
  return { addressRecords, allocations, releases, wantedAddresses, otherAddresses };
}

/**
 * Selects rejected VirtualServices. They are decided again after any new allocation, which can free a mark, or change
 * who is named as the winner of a conflict.
 */
const findError = (rejections: readonly Rejection[]) =>
  rejections.find(({ severity }) => severity === 'error');

/** Lists the addresses and the namespace that a VirtualService depends on, so that a change of the host finds it. */
const mentionsOf = (resource: VirtualServiceResource) => listMentions(resource, namedAddresses(resource));

function pickRecords(
  addresses: Iterable<string>,
  recordOf: (ip: string) => VirtualAddressSpec | undefined,
): AddressRecords {
  const records: Record<string, VirtualAddressSpec> = {};
  for (const ip of addresses) {
    const record = recordOf(ip);
    if (record !== undefined) records[ip] = record;
  }
  return records;
}

function isSamePlan(a: VirtualServicePlan, b: VirtualServicePlan): boolean {
  const toJson = (plan: VirtualServicePlan) => ({
    ...plan,
    services: plan.services.map((part) => ({ ...part, service: withServerList(part.service) })),
  });
  return a.resource === b.resource && isEqualJson(toJson(a), toJson(b));
}

/** Replaces the entries of a scope. Equal ones keep their identity. */
function replaceScope<Value>(
  all: ReadonlyMap<string, Value>,
  names: Iterable<string>,
  decided: ReadonlyMap<string, Value>,
  isEqual: (a: Value, b: Value) => boolean,
): ReadonlyMap<string, Value> {
  const edits = new Map<string, Value | undefined>(decided);
  for (const name of names) {
    const [oldValue, newValue] = [all.get(name), decided.get(name)];
    edits.set(
      name,
      oldValue !== undefined && newValue !== undefined && isEqual(oldValue, newValue) ? oldValue : newValue,
    );
  }
  return withEdits(all, edits);
}

const vipsOf = ({ vips }: VirtualServicePlan): readonly IpAddress[] => vips;

const vipPurposeOf = (servedVip: IpAddress | undefined) => (servedVip === undefined ? 'Floating' : 'Served');

interface PlacementInputs {
  readonly network: Pick<DirectorFacts, 'uplinks' | 'knownUplinks' | 'defaultDevices'>;
  readonly pools: HostPlanInputs['placement'];
}

function bindingsOfVip(
  use: 'Floating' | 'Served',
  vip: IpAddress,
  { network, pools }: PlacementInputs,
  last: readonly VipBinding[] | undefined,
): readonly VipBinding[] {
  if (use === 'Floating') return keepIfEqual(last, [placeVip(vip, network, pools)]);
  return keepIfEqual(last, pools.isManagedElsewhere(vip) ? [] : placeServedVip(vip, network, pools));
}

function findVipWithoutUplink(
  bindings: readonly VipBinding[],
  _vip: IpAddress,
  { pools }: Pick<PlacementInputs, 'pools'>,
): IpAddress | undefined {
  return listVipsWithoutUplink(bindings, pools)[0];
}
