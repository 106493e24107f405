import { compareText } from '#base';

/**
 * Distributes the endpoints of a RealServer over RealServerSlices. Every changed slice goes to every director, so
 * endpoints change their slice as rarely as possible. Pure.
 */

/** An endpoint, as far as packing depends on it. All endpoints of a slice have the same ports. */
export interface PackableEndpoint {
  readonly address: string;
  /** A key that is equal for equal ports. */
  readonly portsKey: string;
}

/** A stored slice. After an interrupted reconcile, several slices may contain the same address. */
export interface StoredSliceMembers {
  readonly name: string;
  readonly portsKey: string;
  readonly addresses: readonly string[];
}

export interface PackedSlice<Endpoint extends PackableEndpoint> {
  readonly name: string;
  readonly portsKey: string;
  /** The endpoints, in input order. */
  readonly endpoints: readonly Endpoint[];
}

export interface Packing<Endpoint extends PackableEndpoint> {
  /** The slices. Those that gain endpoints must be written in this order; see `packSlices`. */
  readonly slices: readonly PackedSlice<Endpoint>[];
  /** Names of stored slices that are empty now. */
  readonly emptiedNames: readonly string[];
}

export interface PackingInput<Endpoint extends PackableEndpoint> {
  readonly stored: readonly StoredSliceMembers[];
  /** No two have the same address and the same ports. */
  readonly endpoints: readonly Endpoint[];
  readonly maxEndpoints: number;
  /** Returns the name of slice 0, 1, and so on. Names that are taken are skipped. */
  readonly nameOf: (number: number) => string;
  /** Other names that cannot be used. */
  readonly takenNames?: ReadonlySet<string>;
}

/** A slice during the packing. */
interface PartialSlice<Endpoint extends PackableEndpoint> {
  readonly name: string;
  readonly members: Endpoint[];
  /** Whether it already differs from the stored slice, so that another change costs no extra write. */
  isTouched: boolean;
}

/**
 * Guarantees:
 * - Every endpoint is in exactly one slice, and no slice exceeds its limit.
 * - An endpoint stays in its slice, unless two slices that are together at most half full are merged.
 * - k endpoints that are added or removed change at most k + 1 slices.
 * - Packing the result again changes nothing.
 *
 * A moving endpoint is always in one of the two slices, provided that slices that gain endpoints are written first, in
 * the given order, and empty ones are deleted last. If a reconcile is interrupted after any of these writes, the next
 * one produces the same slices: a slice is filled completely before the next one gets endpoints, and an endpoint that
 * is in two slices stays in the fuller one, which is its destination.
 */
export function packSlices<Endpoint extends PackableEndpoint>(
  input: PackingInput<Endpoint>,
): Packing<Endpoint> {
  const { stored, maxEndpoints } = input;
  const groups = groupByPorts(input.endpoints);
  const portsKeyBySlice = choosePortsOfSlices(stored, groups);
  const names = new NameSource(input);
  const slices: PackedSlice<Endpoint>[] = [];
  const emptiedNames = stored.filter(({ name }) => !portsKeyBySlice.has(name)).map(({ name }) => name);
  // An extra merge is one that changes a slice that would otherwise stay the same.
  let extraMergesLeft = 1;
  for (const [portsKey, desired] of groups) {
    const storedOfGroup = stored.filter(({ name }) => portsKeyBySlice.get(name) === portsKey);
    const { partials, unplaced, hasDuplicates } = keepStoredPlaces(storedOfGroup, desired, maxEndpoints);
    if (hasDuplicates) extraMergesLeft = 0;
    const filled = placeNewEndpoints(partials, unplaced, { maxEndpoints, names });
    extraMergesLeft = mergeSmallSlices(partials, maxEndpoints / 2, extraMergesLeft);
    const order = [...filled, ...partials.filter((partial) => !filled.includes(partial))];
    const position = new Map([...desired.values()].map((endpoint, index) => [endpoint, index]));
    for (const { name, members } of order) {
      const endpoints = members.toSorted((a, b) => (position.get(a) ?? 0) - (position.get(b) ?? 0));
      if (endpoints.length === 0) emptiedNames.push(name);
      else slices.push({ name, portsKey, endpoints });
    }
  }
  return { slices, emptiedNames };
}

function groupByPorts<Endpoint extends PackableEndpoint>(
  endpoints: readonly Endpoint[],
): Map<string, Map<string, Endpoint>> {
  const groups = new Map<string, Map<string, Endpoint>>();
  for (const endpoint of endpoints) {
    const group = groups.get(endpoint.portsKey);
    if (group === undefined) groups.set(endpoint.portsKey, new Map([[endpoint.address, endpoint]]));
    else group.set(endpoint.address, endpoint);
  }
  return new Map([...groups].toSorted(([a], [b]) => compareText(a, b)));
}

/**
 * Chooses the ports of each slice: the present ones if an endpoint still has them, else those that most of its
 * endpoints have now. The latter happens when the ports of a RealServer change, and costs one write per slice.
 */
function choosePortsOfSlices<Endpoint extends PackableEndpoint>(
  stored: readonly StoredSliceMembers[],
  groups: ReadonlyMap<string, ReadonlyMap<string, Endpoint>>,
): Map<string, string> {
  const portsKeyBySlice = new Map<string, string>();
  for (const { name, portsKey, addresses } of stored) {
    if (groups.has(portsKey)) {
      portsKeyBySlice.set(name, portsKey);
      continue;
    }
    let bestCount = 0;
    for (const [candidate, desired] of groups) {
      const count = addresses.reduce((sum, address) => sum + (desired.has(address) ? 1 : 0), 0);
      if (count > bestCount) {
        bestCount = count;
        portsKeyBySlice.set(name, candidate);
      }
    }
  }
  return portsKeyBySlice;
}

/** Leaves every endpoint in its slice. An endpoint in two slices stays in the fuller one. */
function keepStoredPlaces<Endpoint extends PackableEndpoint>(
  stored: readonly StoredSliceMembers[],
  desired: ReadonlyMap<string, Endpoint>,
  maxEndpoints: number,
): {
  readonly partials: PartialSlice<Endpoint>[];
  readonly unplaced: readonly Endpoint[];
  readonly hasDuplicates: boolean;
} {
  const unplaced = new Map(desired);
  const counted = stored.map((slice) => ({
    slice,
    count: slice.addresses.reduce((sum, address) => sum + (desired.has(address) ? 1 : 0), 0),
  }));
  let hasDuplicates = false;
  const partials = counted
    .toSorted((a, b) => b.count - a.count || compareText(a.slice.name, b.slice.name))
    .map(({ slice, count }) => {
      const members: Endpoint[] = [];
      for (const address of slice.addresses) {
        const endpoint = unplaced.get(address);
        if (endpoint === undefined || members.length === maxEndpoints) continue;
        unplaced.delete(address);
        members.push(endpoint);
      }
      if (members.length < count) hasDuplicates = true;
      return { name: slice.name, members, isTouched: members.length < slice.addresses.length };
    });
  return { partials, unplaced: [...unplaced.values()], hasDuplicates };
}

/**
 * Adds new endpoints to slices that change anyway, then to the fullest slice with room, then to new slices.
 * @returns the slices that got endpoints, in that order.
 */
function placeNewEndpoints<Endpoint extends PackableEndpoint>(
  partials: PartialSlice<Endpoint>[],
  unplaced: readonly Endpoint[],
  { maxEndpoints, names }: { readonly maxEndpoints: number; readonly names: NameSource<Endpoint> },
): PartialSlice<Endpoint>[] {
  const filled: PartialSlice<Endpoint>[] = [];
  let next = 0;
  const take = (partial: PartialSlice<Endpoint>): void => {
    const batch = unplaced.slice(next, next + maxEndpoints - partial.members.length);
    next += batch.length;
    partial.members.push(...batch);
    partial.isTouched = true;
    filled.push(partial);
  };
  const hasRoom = ({ members }: PartialSlice<Endpoint>): boolean =>
    members.length > 0 && members.length < maxEndpoints;
  const candidates = partials
    .filter(hasRoom)
    .toSorted((a, b) => Number(b.isTouched) - Number(a.isTouched) || b.members.length - a.members.length);
  // A slice that has just become empty is better than a new object, and worse than a slice that stays anyway.
  candidates.push(...partials.filter(({ members }) => members.length === 0));
  for (const partial of candidates) if (next < unplaced.length) take(partial);
  while (next < unplaced.length) {
    const partial: PartialSlice<Endpoint> = { name: names.next(), members: [], isTouched: true };
    partials.push(partial);
    take(partial);
  }
  return filled;
}

/**
 * Merges slices that are together at most half full, so that later endpoints find room. If both slices change anyway,
 * this costs no further write. Otherwise it costs one write and saves an object.
 *
 * @param extraMerges how many merges may change a slice that would stay the same otherwise
 * @returns how many of these extra merges are left
 */
function mergeSmallSlices<Endpoint extends PackableEndpoint>(
  partials: readonly PartialSlice<Endpoint>[],
  maxSize: number,
  extraMerges: number,
): number {
  let left = extraMerges;
  for (let pair = findMergePair(partials, maxSize, left > 0); pair !== undefined;) {
    const { from, onto } = pair;
    if (!from.isTouched || !onto.isTouched) left--;
    onto.members.push(...from.members);
    from.members.length = 0;
    from.isTouched = true;
    onto.isTouched = true;
    pair = findMergePair(partials, maxSize, left > 0);
  }
  return left;
}

/** The smallest slice that can be removed, and the fullest one with room for its endpoints. */
function findMergePair<Endpoint extends PackableEndpoint>(
  partials: readonly PartialSlice<Endpoint>[],
  maxSize: number,
  hasExtraMerge: boolean,
): { readonly from: PartialSlice<Endpoint>; readonly onto: PartialSlice<Endpoint> } | undefined {
  const candidates = partials
    .filter(({ members }) => members.length > 0)
    .toSorted((a, b) => a.members.length - b.members.length || compareText(a.name, b.name));
  for (const [index, from] of candidates.entries()) {
    const onto = candidates
      .slice(index + 1)
      .findLast(
        (other) =>
          from.members.length + other.members.length <= maxSize &&
          (hasExtraMerge ? from.isTouched || other.isTouched : from.isTouched && other.isTouched),
      );
    if (onto !== undefined) return { from, onto };
  }
  return undefined;
}

/** Yields unused names, lowest number first, so that the retry of an interrupted reconcile uses the same names. */
class NameSource<Endpoint extends PackableEndpoint> {
  readonly #taken: Set<string>;
  readonly #nameOf: (number: number) => string;
  #number = 0;

  constructor({ stored, takenNames, nameOf }: PackingInput<Endpoint>) {
    this.#taken = new Set([...stored.map(({ name }) => name), ...(takenNames ?? [])]);
    this.#nameOf = nameOf;
  }

  next(): string {
    for (;;) {
      const name = this.#nameOf(this.#number++);
      if (!this.#taken.has(name)) return name;
    }
  }
}
