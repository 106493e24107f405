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
  rejectStrangers,
  type AddressOnDevice,
  type FailoverConfiguration,
} from '../keepalived/keepalived-configuration.ts';
import type { KeepalivedProcess } from '../keepalived/keepalived-process.ts';
import { SharingPolicy } from '../keepalived/sharing.ts';
import {
  computeInstances,
  listAddresses,
  listHeld,
  toBinding,
  type InstanceAddresses,
} from './vrrp-instances.ts';
import { locate, VrrpPeers } from './vrrp-peers.ts';

/** How long a removed director stays a VRRP peer. From files, that is the time to restart the others and clean it up. */
const formerPeerMs = { cluster: 30_000, files: 3_600_000 };

export interface RouterOptions {
  readonly configuration: FailoverConfiguration;
  readonly link: HostNetwork;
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
  readonly handover: Handover;
  readonly joining: JoinGuard;
  /** Both are called each second, and handle every VIP. */
  readonly #computeInstances = rememberLast(computeInstances, isEqualJson);
  readonly #format = rememberLast(formatKeepalivedConfiguration, isEqualJson);
  policy: SharingPolicy;
  /** Whether this director has routed VIPs, or an earlier process had. */
  #hasRouted: boolean;
  #instances: {
    readonly desired: readonly InstanceAddresses[];
    readonly configured: readonly InstanceAddresses[];
  };

  constructor(keepalived: KeepalivedProcess, options: RouterOptions) {
    const { configuration, link, clock } = options;
    const before = keepalived.configuration ?? '';
    const graceMs = configuration.directors === undefined ? formerPeerMs.cluster : formerPeerMs.files;
    const peers = readPeers(before).map(({ ip }) => ip);
    const instances = readInstances(before);
    this.#options = options;
    this.keepalived = keepalived;
    this.peers = new VrrpPeers(peers, graceMs);
    this.handover = new Handover(link, clock, 4 * configuration.advertMilliseconds);
    this.joining = new JoinGuard(link);
    this.policy = new SharingPolicy(configuration);
    this.#hasRouted = hasRoutedMaster(before);
    this.#instances = { desired: instances, configured: instances };
  }

  get instances(): readonly InstanceAddresses[] {
    return this.#instances.desired;
  }

  /** The instances as keepalived has them: without the addresses that `joining` withholds. */
  get configured(): readonly InstanceAddresses[] {
    return this.#instances.configured;
  }

  /** Whether the directors elect a routed master, which never withdraws the routed VIPs. */
  get electsRoutedMaster(): boolean {
    return this.#hasRouted && !this.policy.isOnlyDirector;
  }

  /** Records whether there are routed VIPs. Until the cluster has been read, those of an earlier process count too. */
  setRouted(hasRouted: boolean): void {
    const { configuration, addressPools } = this.policy;
    // Intercepted networks are routed here too. The pool decides, so that no tenant can remove the clients' gateway.
    const isGateway =
      configuration.gatewayAddresses.length > 0 &&
      addressPools.some(({ spec }) => spec.intercept !== undefined);
    this.#hasRouted = hasRouted || isGateway || (this.#hasRouted && this.policy.source === undefined);
  }

  /** Reads the addresses that keepalived has put on this host, including gateway addresses. */
  observeHeld(): readonly VipBinding[] {
    return listHeld(this.instances, this.#options.link.observeAddresses());
  }

  /** The other directors of its network, and the interface that leads there. `configure` reports why there is none. */
  get neighbours(): readonly VipBinding[] {
    const found =
      this.peers.vrrpInterface ?? locate(this.policy.directors, this.#options.link.observeAddresses());
    return found instanceof LvsError ? [] : found.others.map((ip) => toBinding({ ip, device: found.device }));
  }

  /** Configures keepalived with these VIPs, or stops it if no election is needed. @throws LvsError */
  configure(vips: readonly AddressOnDevice[]): undefined {
    const { keepalived, policy } = this;
    if (vips.length === 0 && !this.electsRoutedMaster) {
      keepalived.stop();
      this.#instances = { ...this.#instances, configured: [] };
    } else if (policy.source !== undefined) this.#rewrite(vips);
    else if (keepalived.configuration !== undefined) keepalived.ensure(keepalived.configuration);
  }

  #rewrite(vips: readonly AddressOnDevice[]): void {
    const { keepalived, policy, handover } = this;
    const { configuration, link, clock } = this.#options;
    const host = link.observeAddresses();
    const vrrpInterface = this.peers.update(policy.directors, host, clock.monotonicMs());
    // Without this host's own address, keepalived would receive no adverts and take the VIPs.
    if (this.peers.hasLostOwnAddress) keepalived.stop();
    if (vrrpInterface instanceof LvsError) throw vrrpInterface;
    const directors = policy.directors.map(({ ip }) => ip);
    // Only shared VIPs need one network. Routed VIPs can reach directors in any network.
    const hasVips = vips.length > 0;
    if (policy.source?.directors === undefined && hasVips) rejectStrangers(directors, vrrpInterface);
    const facts = {
      addresses: host,
      addressPools: policy.addressPools,
      assigned: listAddresses(this.instances),
    };
    const desired =
      hasVips || vrrpInterface.others.length > 0
        ? this.#computeInstances(
            policy,
            vrrpInterface,
            vips,
            assignGatewayDevices(configuration, facts, hasVips),
          )
        : [];
    const adoptable = findAdoptable(host, configuration);
    if (adoptable.size > 0) {
      const known = new Set(listAddresses(this.configured).map(({ ip }) => ip));
      handover.adopt(
        adoptable,
        listAddresses(desired).filter(({ ip }) => !known.has(ip)),
      );
    }
    const isJoining = ({ virtualRouterId, addresses }: InstanceAddresses): boolean =>
      listAddresses(this.configured, virtualRouterId).length === 0 &&
      !addresses.some(({ ip }) => handover.has(ip));
    const configured = this.joining.admit(desired, isJoining, configuration.gatewayAddresses);
    const { heartbeatFiles, commandFiles } = keepalived;
    const routedMaster = this.#hasRouted
      ? findRoutedMaster(configuration, vrrpInterface, directors, commandFiles)
      : undefined;
    const text = this.#format(configuration, vrrpInterface, configured, heartbeatFiles, routedMaster);
    const indexes = this.#formatIndexes([vrrpInterface, ...listAddresses(configured)]);
    // keepalived would reject a reload while an interface is missing, so the comment stays.
    const comment = indexes ?? /^# Interfaces: .*\n/m.exec(keepalived.configuration ?? '')?.[0] ?? '';
    keepalived.ensure(text + comment, indexes !== undefined);
    this.#instances = { desired, configured };
  }

  /**
   * Returns a comment that causes a reload when an interface was made anew, because keepalived can stay in its fault
   * state then.
   * @returns undefined if an interface is missing
   */
  #formatIndexes(addresses: readonly AddressOnDevice[]): string | undefined {
    const names = new Set(addresses.map(({ device }) => device));
    const links = this.#options.link.observeLinks().filter(({ name }) => names.has(name));
    if (links.length < names.size) return undefined;
    return `# Interfaces: ${links
      .map(({ name, index }) => `${name}=${index}`)
      .toSorted()
      .join(' ')}\n`;
  }
}
