import type { Clock, IpAddress } from '#base';
import type { HostNetwork, VipBinding } from '#host-network';
import type { Election } from './election.ts';
import { HolderMonitor } from './holder-monitor.ts';
import { SplitBrainDetector } from './split-brain-detector.ts';
import type { SharedVips } from '../addresses/shared-vips.ts';
import { listAddresses } from '../vrrp/vrrp-instances.ts';
import type { VrrpRouter } from '../vrrp/vrrp-router.ts';

type ProbeLink = Pick<
  HostNetwork,
  'probeForVips' | 'listProbeReplies' | 'probeDuplicates' | 'receiveAddressClaims'
>;

/** The kind of host that holds an address. It is `Unknown` where directors cannot be told from foreign hosts. */
type Holder = 'Director' | 'Unknown' | 'Foreign';
type Claim = readonly [vip: IpAddress, hardwareAddress: string];

interface ProbeOptions {
  readonly router: VrrpRouter;
  readonly vips: SharedVips;
  readonly election: Election;
  readonly link: HostNetwork;
  readonly clock: Clock;
  /** Whether a router may reply to every probe (proxy ARP). */
  readonly hasProxy: boolean;
}

/** Duplicate address detection among directors. It reports only foreign hosts; the rest concerns the election. */
export class SharedProbes implements ProbeLink {
  readonly #options: ProbeOptions;
  readonly #splitBrain: SplitBrainDetector;
  readonly holders: HolderMonitor;

  constructor(options: ProbeOptions) {
    this.#options = options;
    this.#splitBrain = new SplitBrainDetector(options.link);
    this.holders = new HolderMonitor(options.link);
  }

  /** The other directors are probed too, so that their MAC addresses are known when the replies arrive. */
  probeForVips(bindings: readonly VipBinding[]): void {
    this.#options.link.probeForVips([...bindings, ...this.#options.router.neighbours]);
  }

  /** Replies from directors are omitted. Otherwise, one that starts later would never join for the master's VIPs. */
  listProbeReplies(bindings: readonly VipBinding[]): ReadonlyMap<VipBinding, string> {
    const holders = this.#options.link.listProbeReplies(bindings);
    if (holders.size === 0) return holders;
    const recognize = this.#recognizeDirectors();
    const foreign = new Map<VipBinding, string>();
    for (const [binding, holder] of holders) {
      if (recognize([binding.vip, holder], binding.device) === 'Foreign') foreign.set(binding, holder);
      else this.#options.router.joining.noteHeld(binding.vip);
    }
    return foreign;
  }

  /** VIPs on another director are not probed, because their master would reply. */
  probeDuplicates(bindings: readonly VipBinding[]): void {
    this.#options.link.probeDuplicates(
      bindings.filter(({ vip }) => !this.#options.election.isElsewhere(vip)),
    );
  }

  /**
   * Each claim can be received only once, so this also passes it to the monitors, and ends the handover of its VIP.
   * @returns the claims of foreign hosts
   */
  receiveAddressClaims(isOurs: (ip: IpAddress) => boolean): ReadonlyMap<IpAddress, string> {
    const { router, vips, election, link, clock } = this.#options;
    const { handover, policy } = router;
    // Conflicts over a VIP on another director are that director's concern.
    const isHere = (ip: IpAddress): boolean => isOurs(ip) && !election.isElsewhere(ip);
    const isWatched = (ip: IpAddress): boolean => isHere(ip) || (election.isOwner && policy.isGateway(ip));
    const heard = link.receiveAddressClaims(
      (ip) => this.holders.has(ip) || isWatched(ip) || handover.has(ip),
    );
    this.holders.receive(heard.keys(), clock.monotonicMs());
    // A claim on a VIP in handover means that another director has been elected for it.
    handover.end(handover.bindings.filter(({ vip }) => heard.has(vip) && vips.has(vip)));
    const foreign = this.#findForeign([...heard].filter(([ip]) => isWatched(ip)));
    return new Map(foreign.filter(([ip]) => isHere(ip)));
  }

  /** Whether another director holds the same VIPs. Call it once a second. */
  detectSplitBrain(nowMs: number): boolean {
    if (this.#options.election.isOwner) this.#splitBrain.probe(this, nowMs);
    return this.#splitBrain.hasSplitBrain(this, nowMs);
  }

  /** Passes the claims that may be a director's to the `SplitBrainDetector`. @returns those of foreign hosts */
  #findForeign(claims: readonly Claim[]): readonly Claim[] {
    const { clock, hasProxy } = this.#options;
    const recognize = claims.length === 0 ? undefined : this.#recognizeDirectors();
    const classified = claims
      .map((claim) => ({ vip: claim[0], hardwareAddress: claim[1], holder: recognize?.(claim) }))
      .filter(({ vip, holder }) => holder === 'Director' || !hasProxy || !this.#splitBrain.isProbed(vip));
    const known = classified.filter(({ holder }) => holder === 'Foreign');
    const found = this.#splitBrain.receive(
      classified
        .filter(({ holder }) => holder !== 'Foreign')
        .map(({ holder, ...claim }) => ({ ...claim, isDirector: holder === 'Director' })),
      claims.length > 0 && this.canRecognize,
      clock.monotonicMs(),
    );
    return [...known, ...found].map(({ vip, hardwareAddress }) => [vip, hardwareAddress]);
  }

  /** A director counts as such only for shared addresses, and its MAC address is known only on the VRRP interface. */
  #recognizeDirectors(): (claim: Claim, device?: string) => Holder {
    const { router, vips, link } = this.#options;
    const directors = new Set(link.listProbeReplies(router.neighbours).values());
    const devices = new Map(
      [...listAddresses(router.instances), ...vips.all].map(({ ip, device }) => [ip, device]),
    );
    const own = this.#vrrpDevice;
    return ([vip, hardwareAddress], device = devices.get(vip)) => {
      if (!router.policy.isShared(vip) && !router.policy.isGateway(vip)) return 'Foreign';
      if (directors.has(hardwareAddress)) return 'Director';
      return device === own ? 'Foreign' : 'Unknown';
    };
  }

  get ownBindings(): readonly VipBinding[] {
    return this.#options.router.observeHeld();
  }

  /** Whether this director holds an address on the VRRP interface, where it can recognise the other directors. */
  get canRecognize(): boolean {
    const own = this.#vrrpDevice;
    return this.ownBindings.some(({ device }) => device === own);
  }

  get #vrrpDevice(): string | undefined {
    const { router } = this.#options;
    return router.peers.vrrpInterface?.device ?? router.neighbours[0]?.device;
  }
}
