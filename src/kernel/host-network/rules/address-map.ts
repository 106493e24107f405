import { compareText, ipBits, ipFamily, ipToBigInt, maskAddress, type Cidr, type IpAddress } from '#base';

/**
 * An immutable map by address: a radix tree over octal digits, whose shape depends only on its addresses. An edit copies
 * one path and shares the rest, so comparing two versions costs only what differs. Undefined is the empty map.
 */
export type AddressMap<Value> = AddressNode<Value> | undefined;

export interface AddressNode<Value> {
  /** The prefix that all addresses below share: "4" or "6" for the family, and then octal digits. */
  readonly digits: string;
  /** The number of addresses below. */
  readonly size: number;
  /**
   * The number of levels on the longest path down to a node with at most `dispatchTreeFanOut` addresses. dispatch-tree.ts uses it
   * to limit the nesting of chains.
   */
  readonly height: number;
  /** In address order. A leaf has none, and any other node at least two. */
  readonly children: readonly AddressNode<Value>[];
  /** The lowest address below, with its value. */
  readonly address: IpAddress;
  readonly value: Value;
}

const bitsPerDigit = 3;
export const dispatchTreeFanOut = 1 << bitsPerDigit;
const noChildren = [] as const;

function digitsOf(address: IpAddress): string {
  const family = ipFamily(address);
  const length = Math.ceil(ipBits(family) / bitsPerDigit);
  return family.slice(-1) + ipToBigInt(address).toString(dispatchTreeFanOut).padStart(length, '0');
}

/** The network of a node whose addresses are of one family. */
export function prefixOf({ address, digits }: AddressNode<unknown>): Cidr {
  const prefixLength = ipBits(ipFamily(address)) - bitsPerDigit * (digitsOf(address).length - digits.length);
  return { address: maskAddress(address, prefixLength), prefixLength };
}

/** Returns the child under which an address with these digits belongs, if there is such a child. */
export function childTowards<Value>(node: AddressNode<Value>, digits: string): AddressMap<Value> {
  const at = node.digits.length;
  return node.children.find((child) => child.digits[at] === digits[at]);
}

function findNode<Value>(map: AddressMap<Value>, digits: string): AddressMap<Value> {
  return map === undefined || map.digits === digits ? map : findNode(childTowards(map, digits), digits);
}

export function valueAt<Value>(map: AddressMap<Value>, address: IpAddress): Value | undefined {
  return map && findNode(map, digitsOf(address))?.value;
}

/** @param value undefined removes the address */
export function withValue<Value>(
  map: AddressMap<Value>,
  address: IpAddress,
  value: Value | undefined,
): AddressMap<Value> {
  const digits = digitsOf(address);
  const leaf =
    value === undefined ? undefined : { digits, size: 1, height: 0, children: noChildren, address, value };
  const edit = (node: AddressMap<Value>): AddressMap<Value> => {
    if (node === undefined || node.digits === digits) return leaf;
    if (!digits.startsWith(node.digits)) return joinNodes([node], leaf);
    const child = childTowards(node, digits);
    return joinNodes(
      node.children.filter((other) => other !== child),
      edit(child),
    );
  };
  return edit(map);
}

/** Returns the parent of the nodes. A single node needs no parent, and is returned itself. */
function joinNodes<Value>(
  siblings: readonly AddressNode<Value>[],
  node: AddressMap<Value>,
): AddressMap<Value> {
  const children =
    node === undefined ? siblings : [...siblings, node].toSorted((a, b) => compareText(a.digits, b.digits));
  const [first, second] = children;
  if (first === undefined || second === undefined) return first;
  let sharedLength = 0;
  while (first.digits[sharedLength] === second.digits[sharedLength]) sharedLength++;
  const size = children.reduce((sum, child) => sum + child.size, 0);
  return {
    digits: first.digits.slice(0, sharedLength),
    size,
    height: size <= dispatchTreeFanOut ? 0 : 1 + Math.max(...children.map(({ height }) => height)),
    children,
    address: first.address,
    value: first.value,
  };
}

/** Lists the leaves in address order. Subtrees that the map shares with `except` are skipped. */
export function listLeaves<Value>(
  map: AddressMap<Value>,
  except?: AddressMap<Value>,
): readonly AddressNode<Value>[] {
  const leaves: AddressNode<Value>[] = [];
  const visit = (node: AddressMap<Value>): void => {
    if (node === undefined || findNode(except, node.digits) === node) return;
    if (node.size === 1) leaves.push(node);
    for (const child of node.children) visit(child);
  };
  visit(map);
  return leaves;
}

/** Lists the addresses whose values may differ. */
export function listEditedAddresses<Value>(a: AddressMap<Value>, b: AddressMap<Value>): readonly IpAddress[] {
  return [...new Set([...listLeaves(a, b), ...listLeaves(b, a)].map(({ address }) => address))];
}
