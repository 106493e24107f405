import { ipFamily, isEqualJson, LvsError, type Clock, type IpAddress } from '#base';
import { vipAddressProtocol, type HostNetwork, type PacketRules } from '#host-network';
import type { OpenConnection } from '#ipvs';
import { beatMs, type Peers } from '#peers';
import type { SharedGroup } from '../keepalived/address-groups.ts';
import { syncId, type SyncDaemons } from './connection-sync.ts';
import type { FailoverConfiguration, VrrpInterface } from '../keepalived/keepalived-configuration.ts';
import { SourceNatSync } from './source-nat-sync.ts';
import type { SyncFilter } from './sync-filter.ts';
import { SyncSession } from './sync-session.ts';

interface PeerSyncOptions {
  readonly configuration: Pick<FailoverConfiguration, 'synchronizeSourceNAT'>;
  readonly link: Pick<HostNetwork, 'observeAddresses' | 'conntrack'>;
  readonly syncDaemons: Pick<SyncDaemons, 'getTimeouts'>;
  readonly peers?: Peers | undefined;
  readonly clock: Clock;
}

/** The kernel's sync daemon sends from the first address of its interface that is not link-local. */
const syncSourcesMax = 4;

/** Keeps a `SyncSession` open on the VRRP interface, and replaces it when that interface or the directors change. */
export class PeerSync {
  /** Gets each connection of the VIPs that this director has taken over. */
  onInherited: ((connection: OpenConnection) => void) | undefined;
  readonly #options: PeerSyncOptions;
  readonly #sourceNat: SourceNatSync | undefined;
  #vrrpInterface: VrrpInterface | undefined;
  #session: SyncSession | undefined;
  #openedMs = 0;
  #hasGap = false;

  constructor(options: PeerSyncOptions) {
    const { configuration, link, clock } = options;
    this.#options = options;
    this.#sourceNat = configuration.synchronizeSourceNAT
      ? new SourceNatSync(link.conntrack, clock)
      : undefined;
  }

  /** Call it once a second. @returns why connections are not synchronized @throws LvsError */
  reconcile(
    vrrpInterface: VrrpInterface,
    groups: readonly SharedGroup[],
    rules: PacketRules | undefined,
  ): LvsError | undefined {
    if (!isEqualJson(vrrpInterface, this.#vrrpInterface)) {
      this.close();
      this.#session = this.#open(vrrpInterface);
      if (this.#hasGap) this.#session?.resend();
      this.#hasGap = false;
      this.#vrrpInterface = vrrpInterface;
      this.#openedMs = this.#options.clock.monotonicMs();
    }
    if (this.#session === undefined && this.#sourceNat !== undefined) {
      const message = `synchronizeSourceNAT needs an IPv4 address on ${vrrpInterface.device}.`;
      return new LvsError('LVS_SYNC_FAILED', message, { hint: 'Add one on each director, and restart it.' });
    }
    const held = new Set(groups.flatMap(({ isOwner, vips }) => (isOwner ? vips : [])));
    return this.#session?.reconcile({ held, isVrrpBackup: groups.some(({ isOwner }) => !isOwner), rules });
  }

  /** Makes up for a gap in the sync. A new session has new sockets, and the directors send each other their tables. */
  restart(): void {
    this.close();
    this.#hasGap = true;
  }

  /** Whether the others may still lack SNAT state of a VIP that this director has held. */
  isHandingOver(vip: IpAddress): boolean {
    return this.#session !== undefined && this.#sourceNat?.isHandingOver(vip) === true;
  }

  /** See `SyncSession.bindConnections`. */
  async bindConnections(connections: readonly OpenConnection[]): Promise<void> {
    await this.#session?.bindConnections(connections);
  }

  /** See `SyncSession.inheritAgain`. */
  inheritAgain(): void {
    this.#session?.inheritAgain();
  }

  get owesConnections(): boolean {
    return this.#session?.owesConnections === true;
  }

  /** Admits only these directors to the kernel's sync daemon, once they have had time to respond. @throws LvsError */
  keepFilter(filter: SyncFilter, directors: readonly IpAddress[]): void {
    const { peers, clock } = this.#options;
    if (this.#session === undefined) filter.keep(undefined);
    else if (clock.monotonicMs() - this.#openedMs > 2 * beatMs)
      filter.keep(peers?.listSyncSources(directors));
  }

  /** Idempotent. */
  close(): void {
    if (this.#session !== undefined) this.#options.peers?.leaveGroup();
    this.#session?.close();
    this.#session = undefined;
    this.#vrrpInterface = undefined;
  }

  /** The sync group is an IPv4 address, also for directors that elect their master by IPv6. */
  #open(vrrpInterface: VrrpInterface): SyncSession | undefined {
    const { device, ip, others } = vrrpInterface;
    const { syncDaemons, peers, clock } = this.#options;
    const onDevice = this.#listIpv4Addresses(device).slice(0, syncSourcesMax);
    const ownIp = ipFamily(ip) === 'IPv4' ? ip : onDevice[0];
    if (ownIp === undefined || peers === undefined) return undefined;
    return new SyncSession({
      device,
      ownIp,
      syncId: syncId(vrrpInterface),
      peers,
      members: { own: ip, others, syncSources: [...new Set([ownIp, ...onDevice])] },
      sourceNat: this.#sourceNat,
      onInherited: (connection) => this.onInherited?.(connection),
      readIdleSeconds: () => syncDaemons.getTimeouts().tcp,
      clock,
    });
  }

  #listIpv4Addresses(name: string): readonly IpAddress[] {
    return this.#options.link
      .observeAddresses()
      .filter(
        ({ device, family, protocol }) =>
          device === name && family === 'IPv4' && protocol !== vipAddressProtocol,
      )
      .map(({ ip }) => ip);
  }
}
