import {
  isIntercepting,
  requestedAddresses,
  type VirtualAddressSpec,
  type VirtualServiceResource,
} from '#api';
import { append, objectKey, type Caches } from '#base';
import { toRecordMap } from '../addresses/address-records.ts';
import { namedAddresses } from '../addresses/served-addresses.ts';
import { maxServices } from '../services/service-limit.ts';
import type { PlanInput } from '../types.ts';
import type { HostPlanInputs } from './host-rules.ts';

/**
 * A set of VirtualServices, by `namespace/name`, whose acceptance can be decided apart from all others, with all
 * addresses that they name or have on record.
 */
export interface AcceptanceScope {
  readonly names: ReadonlySet<string>;
  readonly addresses: ReadonlySet<string>;
}

/**
 * A scope that has this many VirtualServices takes no further ones, so that other work can run before the next scope.
 */
const targetScopeSize = 200;

/**
 * Whether all VirtualServices must be accepted or rejected together, because pools choose addresses or a limit is near,
 * so that any decision can depend on any other. That always holds for the controller, which alone passes `releases`,
 * the VIPs that were given up and must not be reassigned yet. A director in a cluster chooses no address: it verifies
 * those that the controller has chosen.
 */
export function isDecidedAsWhole(
  { virtualServices, releases }: PlanInput,
  { pools, hasCluster }: HostPlanInputs,
  caches: Caches,
): boolean {
  return (
    releases !== undefined ||
    (!hasCluster && pools.list.some(({ maxPerNamespace }) => maxPerNamespace !== undefined)) ||
    caches.sum(needsPoolAddress, virtualServices) > 0 ||
    caches.sum(countVipPorts, virtualServices) > maxServices.perTenant
  );
}

const needsPoolAddress = ({ spec }: VirtualServiceResource): boolean =>
  requestedAddresses(spec).some(({ kind }) => kind === 'pool');

const countVipPorts = ({ spec }: VirtualServiceResource): number =>
  (spec.addresses?.length ?? 0) * spec.ports.length;

/**
 * Returns what a VirtualService can compete for with others: the addresses that it names. All intercepting services,
 * which have networks instead of VIPs, compete for the one key `networks`.
 */
export function listCompetedAddresses(resource: VirtualServiceResource | undefined): readonly string[] {
  if (resource === undefined) return [];
  return isIntercepting(resource.spec) ? ['networks'] : namedAddresses(resource);
}

/** Finds the VirtualServices that are tied to each other, because they name the same address or have it on record. */
export class AddressTies {
  /** The VirtualServices that have each address on record, in the state file or in the cluster. */
  readonly #holdersByAddress: ReadonlyMap<string, readonly string[]>;
  readonly #addressesByHolder: ReadonlyMap<string, readonly string[]>;
  /** The VirtualServices that name each address in their specs. */
  readonly #requestersByAddress: ReadonlyMap<string, readonly string[]>;
  readonly #services: PlanInput['virtualServices'];

  constructor({ virtualServices, addressRecords, allocations }: PlanInput, caches: Caches) {
    this.#services = virtualServices;
    this.#holdersByAddress = caches.join(listHolders, [
      toRecordMap(allocations.addresses, caches),
      addressRecords,
    ]);
    this.#addressesByHolder = caches.index(namesOfHolders, this.#holdersByAddress);
    this.#requestersByAddress = caches.index(listCompetedAddresses, virtualServices);
  }

  usersOf(address: string): readonly string[] {
    return [
      ...(this.#requestersByAddress.get(address) ?? []),
      ...(this.#holdersByAddress.get(address) ?? []),
    ];
  }

  /** Divides these VirtualServices, and all that are tied to them, into scopes that do not affect each other. */
  *listScopes(changed: Iterable<string>): Generator<AcceptanceScope> {
    const seen = new Set<string>();
    let scope = { names: new Set<string>(), addresses: new Set<string>() };
    for (const first of changed) {
      const queue = [first];
      for (const name of queue) {
        if (seen.has(name)) continue;
        seen.add(name);
        scope.names.add(name);
        for (const address of [
          ...listCompetedAddresses(this.#services.get(name)),
          ...(this.#addressesByHolder.get(name) ?? []),
        ]) {
          if (!scope.addresses.has(address)) append(queue, this.usersOf(address));
          scope.addresses.add(address);
        }
      }
      if (scope.names.size < targetScopeSize) continue;
      yield scope;
      scope = { names: new Set(), addresses: new Set() };
    }
    if (scope.names.size > 0) yield scope;
  }
}

function listHolders(
  ledgerRecord: VirtualAddressSpec | undefined,
  clusterRecord: VirtualAddressSpec | undefined,
): readonly string[] {
  return [...(ledgerRecord?.holders ?? []), ...(clusterRecord?.holders ?? [])].map(objectKey);
}

const namesOfHolders = (names: readonly string[]): readonly string[] => names;
