import { isEqualJson, LvsError, type Clock } from '#base';
import { findAdoptable, type HostNetwork, type VipBinding } from '#host-network';
import { assignGatewayDevices } from '../keepalived/gateway-addresses.ts';
import { Handover } from './handover.ts';
import { JoinGuard } from './join-guard.ts';
import {
  findRoutedMaster,
  formatKeepalivedConfiguration,
  hasRoutedMaster,
  readInstances,
  readPeers,
  assertSameNetwork,
  type AddressOnDevice,
  type FailoverConfiguration,
} from '../keepalived/keepalived-configuration.ts';
import type { KeepalivedProcess } from '../keepalived/keepalived-process.ts';
import { SharingPolicy } from '../keepalived/sharing.ts';
import {
  computeInstances,
  listInstanceAddresses,
  listHeldAddresses,
  toBinding,
  type InstanceAddresses,
} from './vrrp-instances.ts';
import { tryFindVrrpInterface, VrrpPeers } from './vrrp-peers.ts';

/**
 * How long a removed director stays a VRRP peer. Without a cluster, this is the time that an administrator has to
 * restart the other directors and clean up the removed one.
 */
const formerPeerMs = { cluster: 30_000, files: 3_600_000 };

export interface RouterOptions {
  readonly configuration: FailoverConfiguration;
  readonly hostNetwork: HostNetwork;
  readonly clock: Clock;
}

/** Skips a pure function while its arguments equal those of the last call. */
function rememberLast<Inputs extends readonly unknown[], Result>(
  compute: (...inputs: Inputs) => Result,
  isEqual: NoInfer<(a: Inputs, b: Inputs) => boolean>,
): (...inputs: Inputs) => Result {
  let last: { readonly inputs: Inputs; readonly result: Result } | undefined;
  return (...inputs) => {
    const result = last !== undefined && isEqual(last.inputs, inputs) ? last.result : compute(...inputs);
    return (last = { inputs, result }).result;
  };
}

/** This director as a VRRP router. It keeps keepalived's configuration up to date, and starts from the last one. */
export class VrrpRouter {
  readonly #options: RouterOptions;
  readonly keepalived: KeepalivedProcess;
  readonly peers: VrrpPeers;
  /** Keeps a copy of a VIP on `lo` while it passes between the director and keepalived. */
  readonly handover: Handover;
  /** Withholds from keepalived the VIPs of another director whose adverts do not arrive yet. */
  readonly joinGuard: JoinGuard;
  /** These two functions are memoized, because they are called each second and handle every VIP. */
  readonly #computeInstances = rememberLast(computeInstances, isEqualJson);
  readonly #format = rememberLast(formatKeepalivedConfiguration, isEqualJson);
  policy: SharingPolicy;
  /** Whether this director has routed VIPs, or an earlier process had. */
  #hasRoutedVips: boolean;
  #instances: {
    readonly desired: readonly InstanceAddresses[];
    readonly configured: readonly InstanceAddresses[];
  };

  constructor(keepalived: KeepalivedProcess, options: RouterOptions) {
    const { configuration, hostNetwork, clock } = options;
    const previousText = keepalived.configuration ?? '';
    const graceMs = configuration.directors === undefined ? formerPeerMs.cluster : formerPeerMs.files;
    const peers = readPeers(previousText).map(({ ip }) => ip);
    const instances = readInstances(previousText);
    this.#options = options;
    this.keepalived = keepalived;
    this.peers = new VrrpPeers(peers, graceMs);
    this.handover = new Handover(hostNetwork, clock, 4 * configuration.advertMilliseconds);
    this.joinGuard = new JoinGuard(hostNetwork);
    this.policy = new SharingPolicy(configuration);
    this.#hasRoutedVips = hasRoutedMaster(previousText);
    this.#instances = { desired: instances, configured: instances };
  }

  get instances(): readonly InstanceAddresses[] {
    return this.#instances.desired;
  }

  /** The instances as keepalived has them: without the addresses that `joinGuard` withholds. */
  get configuredInstances(): readonly InstanceAddresses[] {
    return this.#instances.configured;
  }

  /**
   * Whether the directors elect a routed master: one director that never withdraws the routed VIPs, so that they cannot
   * be withdrawn everywhere.
   */
  get electsRoutedMaster(): boolean {
    return this.#hasRoutedVips && !this.policy.isOnlyDirector;
  }

  /**
   * Records whether there are routed VIPs, which BGP announces and no VRRP master holds. Until the directors and pools
   * have been read, `policy.source` is undefined, and the routed VIPs of an earlier process count too.
   */
  setHasRoutedVips(hasRouted: boolean): void {
    const { configuration, addressPools } = this.policy;
    // Clients of intercepted networks use the directors' gateway addresses as their router, and an election decides who
    // holds those addresses. This depends on the pools and not on the services, so that no tenant can remove the
    // clients' gateway.
    const isGateway =
      configuration.gatewayAddresses.length > 0 &&
      addressPools.some(({ spec }) => spec.intercept !== undefined);
    this.#hasRoutedVips =
      hasRouted || isGateway || (this.#hasRoutedVips && this.policy.sharingInput === undefined);
  }

  /** Reads the addresses that keepalived has put on this host, including gateway addresses. */
  observeHeldAddresses(): readonly VipBinding[] {
    return listHeldAddresses(this.instances, this.#options.hostNetwork.observeAddresses());
  }

  /**
   * The other directors of this host's network, each with the interface that leads to it. It is empty if this host is
   * not among the directors, which `configure` reports.
   */
  get neighbours(): readonly VipBinding[] {
    const found =
      this.peers.vrrpInterface ??
      tryFindVrrpInterface(this.policy.directors, this.#options.hostNetwork.observeAddresses());
    return found instanceof LvsError ? [] : found.others.map((ip) => toBinding({ ip, device: found.device }));
  }

  /** Configures keepalived with these VIPs, or stops it if no election is needed. @throws LvsError */
  configure(vips: readonly AddressOnDevice[]): undefined {
    const { keepalived, policy } = this;
    if (vips.length === 0 && !this.electsRoutedMaster) {
      keepalived.stop();
      this.#instances = { ...this.#instances, configured: [] };
    } else if (policy.sharingInput !== undefined) this.#rewrite(vips);
    else if (keepalived.configuration !== undefined) keepalived.ensure(keepalived.configuration);
  }

  /** Computes the VRRP instances for these VIPs, and passes the resulting configuration to keepalived. */
  #rewrite(vips: readonly AddressOnDevice[]): void {
    const { keepalived, policy, handover } = this;
    const { configuration, hostNetwork, clock } = this.#options;
    const hostAddresses = hostNetwork.observeAddresses();
    const vrrpInterface = this.peers.update(policy.directors, hostAddresses, clock.monotonicMs());
    // Without this host's own address, keepalived would receive no adverts and take the VIPs.
    if (this.peers.hasLostOwnAddress) keepalived.stop();
    if (vrrpInterface instanceof LvsError) throw vrrpInterface;
    const directors = policy.directors.map(({ ip }) => ip);
    // Only shared VIPs need one network. Routed VIPs can reach directors in any network.
    const hasVips = vips.length > 0;
    if (policy.sharingInput?.directors === undefined && hasVips) assertSameNetwork(directors, vrrpInterface);
    const gatewayFacts = {
      addresses: hostAddresses,
      addressPools: policy.addressPools,
      assigned: listInstanceAddresses(this.instances),
    };
    const desired =
      hasVips || vrrpInterface.others.length > 0
        ? this.#computeInstances(
            policy,
            vrrpInterface,
            vips,
            assignGatewayDevices(configuration, gatewayFacts, hasVips),
          )
        : [];
    // These are addresses that another VRRP daemon has left on this host, and that keepalived is to take over.
    const adoptable = findAdoptable(hostAddresses, configuration);
    if (adoptable.size > 0) {
      const configuredIps = new Set(listInstanceAddresses(this.configuredInstances).map(({ ip }) => ip));
      handover.adopt(
        adoptable,
        listInstanceAddresses(desired).filter(({ ip }) => !configuredIps.has(ip)),
      );
    }
    // This director is joining an instance if keepalived has no address for it yet, and none of them is being handed
    // over on this host.
    const isJoining = ({ virtualRouterId, addresses }: InstanceAddresses): boolean =>
      listInstanceAddresses(this.configuredInstances, virtualRouterId).length === 0 &&
      !addresses.some(({ ip }) => handover.has(ip));
    const configured = this.joinGuard.withholdAddresses(desired, isJoining, configuration.gatewayAddresses);
    const { heartbeatFiles, commandFiles } = keepalived;
    const routedMaster = this.#hasRoutedVips
      ? findRoutedMaster(configuration, vrrpInterface, directors, commandFiles)
      : undefined;
    const text = this.#format(configuration, vrrpInterface, configured, heartbeatFiles, routedMaster);
    const indexes = this.#formatIndexes([vrrpInterface, ...listInstanceAddresses(configured)]);
    // While an interface is missing, the old comment stays. Changing it would cause a reload, which keepalived would
    // reject.
    const comment = indexes ?? /^# Interfaces: .*\n/m.exec(keepalived.configuration ?? '')?.[0] ?? '';
    keepalived.ensure(text + comment, indexes !== undefined);
    this.#instances = { desired, configured };
  }

  /**
   * Returns a comment for keepalived.conf with the index of each interface. It changes when an interface is created
   * again, and so causes a reload. Without that reload, keepalived can stay in its fault state.
   * @returns undefined if an interface is missing
   */
  #formatIndexes(addresses: readonly AddressOnDevice[]): string | undefined {
    const names = new Set(addresses.map(({ device }) => device));
    const links = this.#options.hostNetwork.observeLinks().filter(({ name }) => names.has(name));
    if (links.length < names.size) return undefined;
    return `# Interfaces: ${links
      .map(({ name, index }) => `${name}=${index}`)
      .toSorted()
      .join(' ')}\n`;
  }
}
