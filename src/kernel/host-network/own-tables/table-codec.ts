/** The netlink messages that write a table of nftables. Hosts may lack `nft`, and a newer one writes sets that crash older ones. */
import { inParts, type IpFamily } from '#base';
import type { MessageWriter, NetlinkRequest } from '#netlink';
import { nftablesRequest } from '../netfilter/nftables-client.ts';
import { data, families, gotoData, numbered, type Attribute, type Rule, type Value } from './expressions.ts';

// include/uapi/linux/netfilter/nf_tables.h. Attributes appear by their numbers in that file.
const messages = {
  NEWTABLE: 0,
  GETTABLE: 1,
  DELTABLE: 2,
  NEWCHAIN: 3,
  DELCHAIN: 5,
  NEWRULE: 6,
  DELRULE: 8,
  NEWSET: 9,
  NEWSETELEM: 12,
  GETSETELEM: 13,
  DELSETELEM: 14,
} as const;
const NLM_F_CREATE = 0x400;
const NLM_F_APPEND = 0x800;
const NFT_SET_MAP = 0x8;
const NFT_SET_TIMEOUT = 0x10;
const NFT_SET_EVAL = 0x20;
const NFT_DATA_VERDICT = 0xffffff00;
const hooks = { prerouting: 0, input: 1, forward: 2, output: 3, postrouting: 4 } as const;
/** The numbers by which nft prints a key. Each of these parts takes four bytes. */
const keyTypes = { protocol: 12, port: 13, mark: 19 } as const;
/** An attribute holds at most 64 KiB. */
const elementsPerMessage = 500;
/** Each garbage collection walks the whole set. */
const collectionMs = 5000;

export interface Table {
  readonly family: IpFamily;
  readonly name: string;
}

export interface Chain {
  readonly name: string;
  readonly base?: {
    readonly type: 'nat' | 'filter';
    readonly hook: keyof typeof hooks;
    readonly priority: number;
  };
  readonly rules: readonly Rule[];
}

export interface SetDefinition {
  readonly name: string;
  /** What follows the address in a key. */
  readonly keyParts: readonly (keyof typeof keyTypes)[];
  /** Whether each element leads to a chain. */
  readonly isMap?: boolean;
  /** Set if rules add elements, which expire. */
  readonly capacity?: number;
}

export interface SetElement {
  readonly set: string;
  readonly key: Uint8Array;
  readonly target?: Chain | undefined;
  readonly seconds?: number;
}

export interface TableContents {
  readonly sets: readonly SetDefinition[];
  readonly chains: readonly Chain[];
}

/** Deletes the table, whether or not it exists. */
export function encodeRemoval(table: Table): readonly NetlinkRequest[] {
  return [request(table, 'NEWTABLE'), request(table, 'DELTABLE')];
}

/** Creates what is missing, and replaces all rules. Sets keep their elements. */
export function encodeTable(table: Table, { sets, chains }: TableContents): readonly NetlinkRequest[] {
  return [
    request(table, 'NEWTABLE'),
    request(table, 'DELRULE'),
    ...sets.map((set, index) => encodeSet(table, set, index + 1)),
    ...encodeChains(table, chains),
  ];
}

/** A transaction that leaves nothing behind, and succeeds if the kernel has all that the contents need. */
export function encodeTrial(family: IpFamily, contents: TableContents): readonly NetlinkRequest[] {
  const table = { family, name: 'lvs-operator-trial' };
  return [...encodeTable(table, contents), request(table, 'DELTABLE')];
}

function encodeSet(
  table: Table,
  { name, keyParts, isMap, capacity }: SetDefinition,
  id: number,
): NetlinkRequest {
  const { keyType, length } = families[table.family];
  return request(table, 'NEWSET', {
    2: name,
    4: keyParts.reduce<number>((type, part) => (type << 6) | keyTypes[part], keyType),
    5: length + 4 * keyParts.length,
    10: id,
    ...(isMap === true && { 3: NFT_SET_MAP, 6: NFT_DATA_VERDICT }),
    ...(capacity !== undefined && {
      3: NFT_SET_TIMEOUT | NFT_SET_EVAL,
      9: numbered(capacity),
      12: collectionMs,
    }),
  });
}

export function encodeChains(table: Table, chains: readonly Chain[]): readonly NetlinkRequest[] {
  return [
    ...chains.map(({ name, base }) =>
      request(table, 'NEWCHAIN', {
        3: name,
        ...(base && { 4: numbered(hooks[base.hook], base.priority), 7: base.type }),
      }),
    ),
    ...chains.flatMap(({ name, rules }) =>
      rules.map((rule) => request(table, 'NEWRULE', { 2: name, 4: rule })),
    ),
  ];
}

export function encodeChainRemoval(table: Table, name: string): readonly NetlinkRequest[] {
  return [request(table, 'DELRULE', { 2: name }), request(table, 'DELCHAIN', { 3: name })];
}

export function encodeElements(
  table: Table,
  message: 'NEWSETELEM' | 'DELSETELEM',
  elements: readonly SetElement[],
): readonly NetlinkRequest[] {
  const encode = ({ key, target, seconds }: SetElement): Attribute => {
    const attributes: Attribute[] = [[1, data(key)]];
    if (target !== undefined && message === 'NEWSETELEM') attributes.push([2, gotoData(target.name)]);
    if (seconds !== undefined) attributes.push([4, BigInt(1000 * seconds)]);
    return [1, attributes];
  };
  return [...Map.groupBy(elements, ({ set }) => set)].flatMap(([set, ofSet]) =>
    inParts(ofSet, elementsPerMessage).map((part) =>
      request(table, message, { 2: set, 3: part.map(encode) }),
    ),
  );
}

/** The first attribute of every message is the table. */
export function request(
  table: Table,
  name: keyof typeof messages,
  rest: Readonly<Record<number, Value>> = {},
): NetlinkRequest {
  return {
    ...nftablesRequest(`NFT_MSG_${name}`, messages[name]),
    // For other messages, these bits mean something else.
    flags: name.startsWith('NEW') ? NLM_F_CREATE | NLM_F_APPEND : 0,
    encode: (writer) => {
      writer.raw(Uint8Array.of(families[table.family].protocol, 0, 0, 0));
      const attributes = Object.entries({ 1: table.name, ...rest });
      writeAttributes(
        writer,
        attributes.map(([type, value]) => [Number(type), value]),
      );
    },
  };
}

function writeAttributes(writer: MessageWriter, attributes: readonly Attribute[]): void {
  for (const [type, value] of attributes) {
    if (typeof value === 'number') writer.attributeU32be(type, value >>> 0);
    else if (typeof value === 'string') writer.attributeString(type, value);
    else if (value instanceof Uint8Array) writer.attributeBytes(type, value);
    else if (typeof value === 'bigint') {
      const bytes = Buffer.alloc(8);
      bytes.writeBigUInt64BE(value);
      writer.attributeBytes(type, bytes);
    } else {
      const start = writer.beginNested(type);
      writeAttributes(writer, value);
      writer.endNested(start);
    }
  }
}
