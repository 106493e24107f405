import { isLvsError, type IpAddress } from '#base';
import {
  dumpInBackground,
  errno,
  NetlinkConnection,
  type MessageReader,
  type NetlinkConnectionOptions,
  type NetlinkRequest,
} from '#netlink';
import {
  assureAdvertsRequest,
  createReplicaRequest,
  decodeMark,
  decodeNatConnection,
  decodeSourceNat,
  decodeUntranslated,
  listAllRequest,
  listSourceNatRequest,
  listUntranslatedRequest,
  byMarkRequest,
  renewSourceNatRequest,
  clientTupleOf,
  serverTupleOf,
  byTupleRequest,
  zoneSupportRequest,
  type ObservedSourceNat,
  type Tuple,
} from './conntrack-codec.ts';
import type { SourceNatEntry } from '../types.ts';

const NETLINK_NETFILTER = 12;

/** Errors that mean that a packet or a timer has changed the entry meanwhile. */
const raceErrors: readonly unknown[] = [errno.ENOENT, errno.EEXIST];

/** Reads and writes the conntrack entries of SNAT connections and of VRRP. */
export class ConntrackTable {
  readonly #options: NetlinkConnectionOptions;
  /** Opened at first use, because the first request loads a kernel module. */
  #connection: NetlinkConnection | undefined;
  #hasZones: boolean | undefined;

  constructor(options: Omit<NetlinkConnectionOptions, 'protocol'>) {
    this.#options = { ...options, protocol: NETLINK_NETFILTER };
  }

  /**
   * Lists our SNAT entries on which data can still flow, in small parts. The state `Other` means opening or closed.
   * @param withReplicas whether to include the copies of other directors' entries
   * @throws LvsError
   */
  list(withReplicas: boolean): AsyncIterable<readonly ObservedSourceNat[]> {
    return dumpInBackground(this.#options, listSourceNatRequest(withReplicas), (message) => {
      const entry = decodeSourceNat(message);
      return entry?.state === 'Other' ? undefined : entry;
    });
  }

  /**
   * Lists the open TCP connections that IPVS on this host sends to NAT servers, with or without SNAT.
   * @throws LvsError
   */
  listOpenNatConnections(): AsyncIterable<readonly Pick<Tuple, 'destination' | 'destinationPort'>[]> {
    return dumpInBackground(this.#options, listAllRequest, decodeNatConnection);
  }

  /**
   * Creates or renews the local copy (replica) of another director's SNAT entry. Entries that already have one of its
   * tuples are deleted, such as those of packets that arrived before it. The kernel allows each tuple once, so two
   * clients never share a source port.
   * @param hasVip whether this host has the VIP. Its own translations then win, because they may be newer.
   * @throws LvsError
   */
  replicate(entry: SourceNatEntry, seconds: number, hasVip: boolean): void {
    const requestEntry = this.#find(clientTupleOf(entry));
    if (typeof requestEntry === 'object' && isSameTranslation(requestEntry, entry)) {
      if (!hasVip) this.#send(renewSourceNatRequest(entry, seconds));
      return;
    }
    const responseEntry = this.#find(serverTupleOf(entry));
    if (hasVip && (typeof requestEntry === 'object' || typeof responseEntry === 'object')) return;
    if (requestEntry !== undefined) this.#send(byTupleRequest('IPCTNL_MSG_CT_DELETE', clientTupleOf(entry)));
    if (responseEntry !== undefined) this.#send(byTupleRequest('IPCTNL_MSG_CT_DELETE', serverTupleOf(entry)));
    this.#send(createReplicaRequest(entry, seconds));
  }

  /** Deletes the entry that has this tuple in either direction, unless it has another mark. @throws LvsError */
  deleteIfMarked(tuple: Tuple, mark: number): void {
    if (this.#query(byTupleRequest('IPCTNL_MSG_CT_GET', tuple), decodeMark)[0] === mark)
      this.#send(byTupleRequest('IPCTNL_MSG_CT_DELETE', tuple));
  }

  /**
   * Deletes all entries with this mark. A deletion blocks while the kernel searches, so a dump in the background first
   * checks that there are any.
   * @returns whether there were any
   * @throws LvsError
   */
  async deleteMarked(mark: number): Promise<boolean> {
    for await (const found of dumpInBackground(
      this.#options,
      byMarkRequest('IPCTNL_MSG_CT_GET', mark),
      () => true,
    )) {
      if (found.length === 0) continue;
      this.#send(byMarkRequest('IPCTNL_MSG_CT_DELETE', mark));
      return true;
    }
    return false;
  }

  /**
   * Deletes the entries that have seen neither a response nor NAT, and that `isStale` selects.
   * @throws LvsError
   */
  async deleteUntranslated(isStale: (request: Tuple) => boolean): Promise<void> {
    for await (const found of dumpInBackground(this.#options, listUntranslatedRequest, decodeUntranslated))
      for (const tuple of found.filter(isStale)) {
        // A working entry may have replaced it since the dump.
        if (this.#query(byTupleRequest('IPCTNL_MSG_CT_GET', tuple), decodeUntranslated)[0] !== undefined)
          this.#send(byTupleRequest('IPCTNL_MSG_CT_DELETE', tuple));
      }
  }

  /**
   * Creates or renews an ASSURED entry for the VRRP adverts between two hosts, which a full table does not evict.
   * @throws LvsError
   */
  assureAdvertEntry(localAddress: IpAddress, peer: IpAddress): void {
    this.#send(assureAdvertsRequest(localAddress, peer));
  }

  /** Whether the kernel has conntrack zones. The test request always fails, and does so with EINVAL only if it has. */
  get hasZones(): boolean {
    try {
      if (this.#hasZones === undefined) this.#send(zoneSupportRequest());
    } catch (error) {
      this.#hasZones = isLvsError(error) && error.errno === errno.EINVAL;
    }
    return this.#hasZones === true;
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }

  /**
   * Returns the entry with this tuple: one of our SNAT entries, `Foreign` for any other, or undefined if there is none.
   */
  #find(tuple: Tuple): ObservedSourceNat | 'Foreign' | undefined {
    return this.#send(byTupleRequest('IPCTNL_MSG_CT_GET', tuple))[0];
  }

  #send(request: NetlinkRequest): readonly (ObservedSourceNat | 'Foreign')[] {
    return this.#query(request, (message) => decodeSourceNat(message) ?? 'Foreign');
  }

  #query<Result>(request: NetlinkRequest, decode: (message: MessageReader) => Result): readonly Result[] {
    try {
      return this.#connect().request(request, decode);
    } catch (error) {
      if (isLvsError(error) && raceErrors.includes(error.errno)) return [];
      throw error;
    }
  }

  #connect(): NetlinkConnection {
    this.#connection ??= NetlinkConnection.open(this.#options);
    return this.#connection;
  }
}

function isSameTranslation(a: SourceNatEntry, b: SourceNatEntry): boolean {
  return a.rip === b.rip && a.serverPort === b.serverPort && a.sourcePort === b.sourcePort;
}
