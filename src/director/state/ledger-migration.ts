import { checkSchema, stored } from '#runtime';

/**
 * Returns the AddressPool that an entry of `spec.addresses` names.
 * @param owner `namespace/name` of the VirtualService
 */
export type NamedPoolFinder = (owner: string, index: number) => string | undefined;

const firstReleaseSchema = stored.object({
  /** Addresses from pools, by `namespace/name#index` of the entry in `spec.addresses`. */
  addresses: stored.map(stored.ip),
  /** `namespace/name` by `TCP 192.0.2.1:80` or `UDP [2001:db8::1]:5000-5010`. */
  portOwners: stored.map(stored.text),
  marks: stored.anything,
});

/** A VirtualService that uses an address, with the ports that it occupies there. */
interface Holder {
  readonly namespace: string;
  readonly name: string;
  readonly pool?: string;
  readonly ports: object[];
}

/**
 * Converts the allocations of the first release into one record per address. The ledger's schema validates the result.
 * @param findNamedPool supplies the pools, which the first release did not store. Without its pool, an address would
 * move if that pool has shrunk.
 * @throws Error if the allocations are damaged
 */
export function migrateAllocations(allocations: unknown, findNamedPool: NamedPoolFinder): unknown {
  const { addresses, portOwners, marks } = checkSchema(firstReleaseSchema, allocations);
  const records = new Map<string, Map<string, Holder>>();
  const holderOf = (ip: string, owner: string, pool?: string): Holder => {
    const [namespace = '', name = ''] = owner.split('/');
    const holders = records.get(ip) ?? new Map<string, Holder>();
    const holder = holders.get(owner) ?? {
      namespace,
      name,
      ...(pool === undefined ? {} : { pool }),
      ports: [],
    };
    records.set(ip, holders.set(owner, holder));
    return holder;
  };
  const pooled = Object.entries(addresses).map(([key, ip]) => {
    const [, owner = '', index] = match(/^([^/]+\/[^/]+)#(\d+)$/, key);
    return { ip, owner, index: Number(index) };
  });
  // The holders are created in the order of `spec.addresses`. If several entries of that list request the same kind of
  // address, the planner later pairs them with the records in that order.
  for (const { ip, owner, index } of pooled.toSorted((a, b) => a.index - b.index))
    holderOf(ip, owner, findNamedPool(owner, index));
  for (const [claim, owner] of Object.entries(portOwners)) {
    const [, protocol, ip = '', port, endPort] = match(/^(\w+) \[?([\da-f.:]+)\]?:(\d+)(?:-(\d+))?$/, claim);
    const range = endPort === undefined ? {} : { endPort: Number(endPort) };
    holderOf(ip, owner).ports.push({ protocol, port: Number(port), ...range });
  }
  const entries = [...records].map(([ip, holders]) => [ip, { holders: [...holders.values()] }] as const);
  return { addresses: Object.fromEntries(entries), marks };
}

function match(pattern: RegExp, key: string): RegExpExecArray {
  const found = pattern.exec(key);
  if (found === null) throw new Error(`allocations has the invalid key ${JSON.stringify(key)}`);
  return found;
}
