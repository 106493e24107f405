import type { Clock, IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';
import type { Election } from './election.ts';
import { HolderMonitor } from './holder-monitor.ts';
import { SplitBrainDetector } from './split-brain-detector.ts';
import type { SharedVips } from '../addresses/shared-vips.ts';
import { listInstanceAddresses } from '../vrrp/vrrp-instances.ts';
import type { VrrpRouter } from '../vrrp/vrrp-router.ts';

type ProbingNetwork = Pick<
  HostNetwork,
  'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressAnnouncements'
>;

/** The kind of host that holds an address. It is `Unknown` where directors cannot be told from foreign hosts. */
type Holder = 'Director' | 'Unknown' | 'Foreign';
/** An ARP packet or neighbour advertisement by which another host claims an address. */
type AddressClaim = readonly [vip: IpAddress, hardwareAddress: string];

interface ProbeOptions {
  readonly router: VrrpRouter;
  readonly vips: SharedVips;
  readonly election: Election;
  readonly hostNetwork: HostNetwork;
  readonly clock: Clock;
  /** Whether a router may reply to every probe (proxy ARP). */
  readonly hasProxyArp: boolean;
}

/**
 * Wraps the host's duplicate address detection for shared VIPs, which are those that VRRP moves. Only foreign hosts are
 * reported as conflicts. A reply from another director goes to the parts that check the election instead, such as
 * `SplitBrainDetector`.
 */
export class SharedVipProbes implements ProbingNetwork {
  readonly #options: ProbeOptions;
  readonly #splitBrain: SplitBrainDetector;
  readonly holderMonitor: HolderMonitor;

  constructor(options: ProbeOptions) {
    this.#options = options;
    this.#splitBrain = new SplitBrainDetector(options.hostNetwork);
    this.holderMonitor = new HolderMonitor(options.hostNetwork);
  }

  /**
   * Probes for other holders of these VIPs. The other directors are probed too, so that their MAC addresses are known
   * when the replies arrive.
   */
  probeForVips(bindings: readonly VipBinding[]): void {
    this.#options.hostNetwork.probeForVips([...bindings, ...this.#options.router.neighbours]);
  }

  /**
   * Returns the MAC address of each foreign host that has replied for a VIP. Replies from directors are left out.
   * Otherwise, a director that starts later would take the master's VIPs for conflicts, and never join their election.
   */
  listProbeReplies(bindings: readonly VipBinding[]): ReadonlyMap<VipBinding, string> {
    const holders = this.#options.hostNetwork.listProbeReplies(bindings);
    if (holders.size === 0) return holders;
    const recognize = this.#createHolderClassifier();
    const foreign = new Map<VipBinding, string>();
    for (const [binding, holder] of holders) {
      if (recognize([binding.vip, holder], binding.device) === 'Foreign') foreign.set(binding, holder);
      // `joinGuard` keeps this director from taking a VIP that another holds, until that one's adverts arrive.
      else this.#options.router.joinGuard.noteHeld(binding.vip);
    }
    return foreign;
  }

  /** VIPs on another director are not probed, because their master would reply. */
  probeDuplicates(bindings: readonly VipBinding[]): void {
    this.#options.hostNetwork.probeDuplicates(
      bindings.filter(({ vip }) => !this.#options.election.isHeldElsewhere(vip)),
    );
  }

  /**
   * The socket returns each address claim only once, so this also passes the claims to `holders`, which checks that
   * some director holds each VIP, and to `SplitBrainDetector`. It also ends the `Handover` of a claimed VIP.
   * @returns the addresses that foreign hosts have claimed, each with the MAC address
   */
  receiveAddressAnnouncements(isOwnVip: (ip: IpAddress) => boolean): ReadonlyMap<IpAddress, string> {
    const { router, vips, election, hostNetwork, clock } = this.#options;
    const { handover, policy } = router;
    // Conflicts over a VIP on another director are that director's concern.
    const isHeldHere = (ip: IpAddress): boolean => isOwnVip(ip) && !election.isHeldElsewhere(ip);
    const isWatched = (ip: IpAddress): boolean =>
      isHeldHere(ip) || (election.isMaster && policy.isGatewayAddress(ip));
    const claims = hostNetwork.receiveAddressAnnouncements(
      (ip) => this.holderMonitor.has(ip) || isWatched(ip) || handover.has(ip),
    );
    this.holderMonitor.runProbeRound(claims.keys(), clock.monotonicMs());
    // During a handover to keepalived, this host keeps a copy of the VIP on `lo`. A claim shows that another director
    // has been elected for the VIP, so the copy can go.
    handover.end(handover.bindings.filter(({ vip }) => claims.has(vip) && vips.has(vip)));
    const foreign = this.#findForeign([...claims].filter(([ip]) => isWatched(ip)));
    return new Map(foreign.filter(([ip]) => isHeldHere(ip)));
  }

  /** Whether another director holds the same VIPs. Call it once a second. */
  detectSplitBrain(nowMs: number): boolean {
    if (this.#options.election.isMaster) this.#splitBrain.probe(this, nowMs);
    return this.#splitBrain.hasSplitBrain(this, nowMs);
  }

  /** Passes the claims that may be a director's to the `SplitBrainDetector`. @returns those of foreign hosts */
  #findForeign(claims: readonly AddressClaim[]): readonly AddressClaim[] {
    const { clock, hasProxyArp } = this.#options;
    const recognize = claims.length === 0 ? undefined : this.#createHolderClassifier();
    // With proxy ARP, a router replies to the split brain probe too, and such a reply is ignored.
    const classified = claims
      .map((claim) => ({ vip: claim[0], hardwareAddress: claim[1], holder: recognize?.(claim) }))
      .filter(({ vip, holder }) => holder === 'Director' || !hasProxyArp || !this.#splitBrain.isProbed(vip));
    const knownForeign = classified.filter(({ holder }) => holder === 'Foreign');
    const inferredForeign = this.#splitBrain.receive(
      classified
        .filter(({ holder }) => holder !== 'Foreign')
        .map(({ holder, ...claim }) => ({ ...claim, isDirector: holder === 'Director' })),
      claims.length > 0 && this.canRecognizeDirectors,
      clock.monotonicMs(),
    );
    return [...knownForeign, ...inferredForeign].map(({ vip, hardwareAddress }) => [vip, hardwareAddress]);
  }

  /**
   * Returns a function that tells which kind of host has made a claim. For an address that is not shared, every other
   * host is foreign. The directors' MAC addresses are known only on the VRRP interface, so other interfaces give
   * `Unknown`.
   */
  #createHolderClassifier(): (claim: AddressClaim, device?: string) => Holder {
    const { router, vips, hostNetwork } = this.#options;
    const directors = new Set(hostNetwork.listProbeReplies(router.neighbours).values());
    const devices = new Map(
      [...listInstanceAddresses(router.instances), ...vips.all].map(({ ip, device }) => [ip, device]),
    );
    const vrrpDevice = this.#vrrpDevice;
    return ([vip, hardwareAddress], device = devices.get(vip)) => {
      if (!router.policy.isShared(vip) && !router.policy.isGatewayAddress(vip)) return 'Foreign';
      if (directors.has(hardwareAddress)) return 'Director';
      return device === vrrpDevice ? 'Foreign' : 'Unknown';
    };
  }

  /**
   * The addresses that keepalived has put on this host: VIPs, and the gateway addresses, which NAT servers use as their
   * default gateway.
   */
  get ownBindings(): readonly VipBinding[] {
    return this.#options.router.observeHeldAddresses();
  }

  /** Whether this director holds an address on the VRRP interface, where it can recognise the other directors. */
  get canRecognizeDirectors(): boolean {
    const vrrpDevice = this.#vrrpDevice;
    return this.ownBindings.some(({ device }) => device === vrrpDevice);
  }

  get #vrrpDevice(): string | undefined {
    const { router } = this.#options;
    return router.peers.vrrpInterface?.device ?? router.neighbours[0]?.device;
  }
}
