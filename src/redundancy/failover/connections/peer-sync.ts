import { ipFamily, isEqualJson, LvsError, type Clock, type IpAddress } from '#base';
import { vipAddressProtocol, type HostNetwork, type PacketRules } from '#host-network';
import type { OpenConnection } from '#ipvs';
import { beatMs, type Peers } from '#peers';
import type { VrrpGroup } from '../keepalived/address-groups.ts';
import { syncId, type SyncDaemons } from './connection-sync.ts';
import type { FailoverConfiguration, VrrpInterface } from '../keepalived/keepalived-configuration.ts';
import { SourceNatSync } from './source-nat-sync.ts';
import type { SyncFilter } from './sync-filter.ts';
import { SyncSession } from './sync-session.ts';

interface PeerSyncOptions {
  readonly configuration: Pick<FailoverConfiguration, 'synchronizeSourceNAT'>;
  readonly hostNetwork: Pick<HostNetwork, 'observeAddresses' | 'conntrack'>;
  readonly syncDaemons: Pick<SyncDaemons, 'getTimeouts'>;
  readonly peers?: Peers | undefined;
  readonly clock: Clock;
}

/**
 * How many of the interface's addresses are reported to the other directors as possible senders of sync. The kernel's
 * sync daemon sends from the first address of its interface that is not link-local.
 */
const maxSyncSources = 4;

/**
 * Keeps a `SyncSession` open on the VRRP interface. The session sends what the kernel's connection sync leaves out,
 * such as idle connections and SNAT state. It is replaced when that interface or the directors change.
 */
export class PeerSync {
  /** Gets each open connection of the VIPs that this director has taken over from another. */
  onInheritedConnection: ((connection: OpenConnection) => void) | undefined;
  readonly #options: PeerSyncOptions;
  readonly #sourceNat: SourceNatSync | undefined;
  #vrrpInterface: VrrpInterface | undefined;
  #session: SyncSession | undefined;
  #openedMs = 0;
  #needsResend = false;

  constructor(options: PeerSyncOptions) {
    const { configuration, hostNetwork, clock } = options;
    this.#options = options;
    this.#sourceNat = configuration.synchronizeSourceNAT
      ? new SourceNatSync(hostNetwork.conntrack, clock)
      : undefined;
  }

  /** Call it once a second. @returns why connections are not synchronized @throws LvsError */
  reconcile(
    vrrpInterface: VrrpInterface,
    groups: readonly VrrpGroup[],
    rules: PacketRules | undefined,
  ): LvsError | undefined {
    if (!isEqualJson(vrrpInterface, this.#vrrpInterface)) {
      this.close();
      this.#session = this.#open(vrrpInterface);
      if (this.#needsResend) this.#session?.resend();
      this.#needsResend = false;
      this.#vrrpInterface = vrrpInterface;
      this.#openedMs = this.#options.clock.monotonicMs();
    }
    if (this.#session === undefined && this.#sourceNat !== undefined) {
      const message = `synchronizeSourceNAT needs an IPv4 address on ${vrrpInterface.device}.`;
      return new LvsError('LVS_SYNC_FAILED', message, { hint: 'Add one on each director, and restart it.' });
    }
    const heldVips = new Set(groups.flatMap(({ isMaster, vips }) => (isMaster ? vips : [])));
    return this.#session?.reconcile({
      heldVips,
      isVrrpBackup: groups.some(({ isMaster }) => !isMaster),
      rules,
    });
  }

  /**
   * Call it when connections may have been missed. It closes the session. The next `reconcile` opens a new one, upon
   * which the directors send each other their connection tables.
   */
  restart(): void {
    this.close();
    this.#needsResend = true;
  }

  /** Whether the others may still lack SNAT state of a VIP that this director has held. */
  isHandingOver(vip: IpAddress): boolean {
    return this.#session !== undefined && this.#sourceNat?.isHandingOver(vip) === true;
  }

  /**
   * Makes IPVS look again for the real servers of these connections, which may have been missing when the connections
   * were synchronised.
   */
  async rebindToServers(connections: readonly OpenConnection[]): Promise<void> {
    await this.#session?.rebindToServers(connections);
  }

  /** Passes the connections of the VIPs that were taken over to `onInheritedConnection` once more. */
  relistInherited(): void {
    this.#session?.relistInherited();
  }

  /** Whether the new master of a VIP may still lack the newest connections of this director. */
  get hasUnsentConnections(): boolean {
    return this.#session?.hasUnsentConnections === true;
  }

  /**
   * Lets only these directors send to the kernel's sync daemon. The filter waits for two of their heartbeats
   * (`beatMs`), so that they have had time to report their source addresses.
   * @throws LvsError
   */
  ensureSyncFilter(filter: SyncFilter, directors: readonly IpAddress[]): void {
    const { peers, clock } = this.#options;
    if (this.#session === undefined) filter.ensureFilter(undefined);
    else if (clock.monotonicMs() - this.#openedMs > 2 * beatMs)
      filter.ensureFilter(peers?.listSyncSources(directors));
  }

  /** Idempotent. */
  close(): void {
    if (this.#session !== undefined) this.#options.peers?.leaveGroup();
    this.#session?.close();
    this.#session = undefined;
    this.#vrrpInterface = undefined;
  }

  /** Connection sync uses an IPv4 multicast group, so it needs an IPv4 address even if VRRP runs over IPv6. */
  #open(vrrpInterface: VrrpInterface): SyncSession | undefined {
    const { device, ip, others } = vrrpInterface;
    const { syncDaemons, peers, clock } = this.#options;
    const onDevice = this.#listIpv4Addresses(device).slice(0, maxSyncSources);
    const ownIp = ipFamily(ip) === 'IPv4' ? ip : onDevice[0];
    if (ownIp === undefined || peers === undefined) return undefined;
    return new SyncSession({
      device,
      ownIp,
      syncId: syncId(vrrpInterface),
      peers,
      members: { ownIp: ip, others, syncSources: [...new Set([ownIp, ...onDevice])] },
      sourceNat: this.#sourceNat,
      onInheritedConnection: (connection) => this.onInheritedConnection?.(connection),
      readIdleSeconds: () => syncDaemons.getTimeouts().tcp,
      clock,
    });
  }

  #listIpv4Addresses(name: string): readonly IpAddress[] {
    return this.#options.hostNetwork
      .observeAddresses()
      .filter(
        ({ device, family, protocol }) =>
          device === name && family === 'IPv4' && protocol !== vipAddressProtocol,
      )
      .map(({ ip }) => ip);
  }
}
