import { isLvsError, type IpFamily } from '#base';
import {
  AF_INET,
  AF_INET6,
  errno,
  NetlinkConnection,
  NLM_F_EXCL,
  type MessageReader,
  type MessageWriter,
  type NetlinkConnectionOptions,
  type NetlinkRequest,
} from '#netlink';
import { nameRingSet } from '../rules/ring-rules.ts';
import { ringSets, type RingSet } from '../rules/ring-transitions.ts';
import { ipFamilies } from './iptables-commands.ts';

// include/uapi/linux/netfilter/nfnetlink.h and ipset/ip_set.h
const NETLINK_NETFILTER = 12;
const NFNL_SUBSYS_IPSET = 6;
const NFGENMSG_LENGTH = 4;
const NLA_F_NET_BYTEORDER = 0x4000;
const IPSET_PROTOCOL_MIN = 6;
const IPSET_FLAG_LIST_HEADER = 4;
const IPSET_CMD = { CREATE: 2, DESTROY: 3, LIST: 7 } as const;
const IPSET_ATTR = {
  PROTOCOL: 1,
  SETNAME: 2,
  TYPENAME: 3,
  REVISION: 4,
  FAMILY: 5,
  FLAGS: 6,
  DATA: 7,
} as const;
const IPSET_DATA = { TIMEOUT: 6, HASHSIZE: 18, MAXELEM: 19, ELEMENTS: 24 } as const;

/**
 * The number of hash buckets of each set. A rule cannot grow a set, and a bucket holds 12 entries, so this bounds the
 * memory. The sets `new`, `open`, `closing` and `closed` hold the connections in that state, and `stray` the
 * connections that no director has recorded. `moved` holds VIPs; see ring-transitions.ts.
 */
const buckets: Readonly<Record<RingSet, number>> = {
  open: 2 ** 18,
  new: 2 ** 16,
  closing: 2 ** 16,
  closed: 2 ** 18,
  stray: 2 ** 16,
  moved: 2 ** 12,
};
/**
 * A maximum that no set reaches. At its limit, a set would search for expired entries with every packet (mtype_add).
 */
const unreachableLimit = 2 ** 30;
/** The rules give each entry its own timeout. This one only paces the kernel's garbage collection. */
const defaultTimeoutSeconds = 900;

/**
 * The ipsets in which a director records its TCP connections to routed VIPs, so that it can relay all others around the
 * ring of directors (`ring-rules.ts`). They are created by netlink, since hosts may lack the command `ipset`.
 */
export class RingSets {
  readonly #options: NetlinkConnectionOptions;

  constructor(options: Omit<NetlinkConnectionOptions, 'protocol'>) {
    this.#options = { ...options, protocol: NETLINK_NETFILTER };
  }

  /** Idempotent. @returns whether a set was missing @throws LvsError */
  create(families: readonly IpFamily[]): boolean {
    const requests = families.flatMap((family) => ringSets.map((set) => createRequest(set, family)));
    const errors = this.#use((connection) => connection.batch(requests));
    const failure = errors.find((error) => error !== undefined && error.errno !== errno.EEXIST);
    if (failure !== undefined) throw failure;
    return errors.includes(undefined);
  }

  /** Counts the connections in a set. @throws LvsError */
  count(set: RingSet, family: IpFamily): number {
    const header = request('LIST', nameRingSet(set, family), (writer) =>
      writer.attributeU32be(IPSET_ATTR.FLAGS | NLA_F_NET_BYTEORDER, IPSET_FLAG_LIST_HEADER),
    );
    return this.#use((connection) => connection.dump(header, decodeCount))[0] ?? 0;
  }

  /** Removes the sets that no rule uses. */
  remove(): void {
    const names = ipFamilies.flatMap((family) => ringSets.map((set) => nameRingSet(set, family)));
    try {
      this.#use((connection) => connection.batch(names.map((name) => request('DESTROY', name))));
    } catch (error) {
      // A kernel without nfnetlink has no sets.
      if (!isLvsError(error)) throw error;
    }
  }

  #use<Result>(act: (connection: NetlinkConnection) => Result): Result {
    const connection = NetlinkConnection.open(this.#options);
    try {
      return act(connection);
    } finally {
      connection.close();
    }
  }
}

function createRequest(set: RingSet, family: IpFamily): NetlinkRequest {
  const create = request('CREATE', nameRingSet(set, family), (writer) => {
    writer.attributeString(IPSET_ATTR.TYPENAME, 'hash:ip,mark');
    writer.attributeU8(IPSET_ATTR.REVISION, 0);
    writer.attributeU8(IPSET_ATTR.FAMILY, family === 'IPv4' ? AF_INET : AF_INET6);
    const data = writer.beginNested(IPSET_ATTR.DATA);
    writer.attributeU32be(IPSET_DATA.TIMEOUT | NLA_F_NET_BYTEORDER, defaultTimeoutSeconds);
    writer.attributeU32be(IPSET_DATA.HASHSIZE | NLA_F_NET_BYTEORDER, buckets[set]);
    writer.attributeU32be(IPSET_DATA.MAXELEM | NLA_F_NET_BYTEORDER, unreachableLimit);
    writer.endNested(data);
  });
  return { ...create, flags: NLM_F_EXCL };
}

function request(
  command: keyof typeof IPSET_CMD,
  name: string,
  encodeRest?: (writer: MessageWriter) => void,
): NetlinkRequest {
  return {
    operation: `IPSET_CMD_${command}`,
    subject: `ipset ${name}`,
    type: (NFNL_SUBSYS_IPSET << 8) | IPSET_CMD[command],
    encode: (writer) => {
      writer.zeros(NFGENMSG_LENGTH);
      writer.attributeU8(IPSET_ATTR.PROTOCOL, IPSET_PROTOCOL_MIN);
      writer.attributeString(IPSET_ATTR.SETNAME, name);
      encodeRest?.(writer);
    },
  };
}

function decodeCount(message: MessageReader): number | undefined {
  const attributes = message.attributes(NFGENMSG_LENGTH, 'IPSET_CMD_LIST');
  while (attributes.next()) {
    if (attributes.type !== IPSET_ATTR.DATA) continue;
    const data = attributes.nested('IPSET_ATTR_DATA');
    while (data.next()) if (data.type === IPSET_DATA.ELEMENTS) return data.u32be('IPSET_ATTR_ELEMENTS');
  }
  return undefined;
}
