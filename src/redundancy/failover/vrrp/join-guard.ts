import type { IpAddress } from '#base';
import type { HostNetwork } from '#host-network';
import type { AddressOnDevice, VrrpInstance } from '../keepalived/keepalived-configuration.ts';
import { toBinding } from './vrrp-instances.ts';

/** The wait of one VRRP instance for addresses that another director holds. */
interface AddressWait {
  /** The withheld addresses, each with the number of probes in a row that got no reply. */
  readonly missedProbesByIp: Map<IpAddress, number>;
  vrrpBackupSinceMs: number | undefined;
  probedMs: number | undefined;
}

const replyTimeoutMs = 900;
const missedProbesUntilFree = 2;

/**
 * Keeps a director that joins from taking addresses that another director holds. The holder may not send VRRP adverts
 * to this director yet: its list of peers lacks this one, it runs without failover, or a firewall is in the way.
 * keepalived would then become master here too.
 *
 * The VRRP instance therefore starts without these addresses, and with the lowest priority. It gets them once it has
 * stayed a backup, which proves that adverts arrive, or once their holder stops replying to ARP or neighbour probes.
 */
export class JoinGuard {
  readonly #hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  /** The VIPs that another director holds. The next call of `withholdAddresses` takes them out. */
  readonly #heldByOthers = new Set<IpAddress>();
  /** By VRID. */
  readonly #waits = new Map<number, AddressWait>();

  constructor(hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>) {
    this.#hostNetwork = hostNetwork;
  }

  /**
   * Records that another director has replied to the ARP or neighbour probe for a VIP that is about to be given to
   * keepalived.
   */
  noteHeld(vip: IpAddress): void {
    this.#heldByOthers.add(vip);
  }

  isWaiting(virtualRouterId: number): boolean {
    return this.#waits.has(virtualRouterId);
  }

  isWithheld(virtualRouterId: number, ip: IpAddress): boolean {
    return this.#waits.get(virtualRouterId)?.missedProbesByIp.has(ip) === true;
  }

  /**
   * Returns the instances without the addresses that must be withheld from keepalived for now.
   * @param isJoining whether this director has no address of the instance yet
   * @param gateways the gateway addresses. They are not probed before they are shared, so they are withheld together
   * with any held VIP of their instance
   */
  withholdAddresses(
    instances: readonly VrrpInstance[],
    isJoining: (instance: VrrpInstance) => boolean,
    gateways: readonly IpAddress[],
  ): readonly VrrpInstance[] {
    for (const id of this.#waits.keys())
      if (!instances.some(({ virtualRouterId }) => virtualRouterId === id)) this.#waits.delete(id);
    return instances.map((instance) => {
      const { virtualRouterId, addresses } = instance;
      const held =
        this.#heldByOthers.size === 0
          ? []
          : addresses.map(({ ip }) => ip).filter((ip) => this.#heldByOthers.delete(ip));
      if (held.length > 0 && !this.isWaiting(virtualRouterId) && isJoining(instance)) {
        const missedProbesByIp = new Map(
          addresses.flatMap(({ ip }) => (gateways.includes(ip) ? [[ip, 0]] : [])),
        );
        this.#waits.set(virtualRouterId, {
          missedProbesByIp,
          vrrpBackupSinceMs: undefined,
          probedMs: undefined,
        });
      }
      const wait = this.#waits.get(virtualRouterId);
      if (wait === undefined) return instance;
      for (const ip of held) wait.missedProbesByIp.set(ip, 0);
      return { ...instance, addresses: addresses.filter(({ ip }) => !wait.missedProbesByIp.has(ip)) };
    });
  }

  /**
   * Ends the wait of an instance when that is safe. Call it once a second.
   * @param role undefined while keepalived cannot take part in the election
   * @param electionMs the time after which a keepalived that hears no adverts is master
   */
  reconcile(
    { virtualRouterId, addresses }: Pick<VrrpInstance, 'virtualRouterId' | 'addresses'>,
    role: 'Master' | 'Backup' | undefined,
    electionMs: number,
    nowMs: number,
  ): void {
    const wait = this.#waits.get(virtualRouterId);
    if (wait === undefined) return;
    wait.vrrpBackupSinceMs = role === 'Backup' ? (wait.vrrpBackupSinceMs ?? nowMs) : undefined;
    if (role !== 'Master') wait.probedMs = undefined;
    else if (nowMs - (wait.probedMs ?? -Infinity) >= replyTimeoutMs) {
      this.#probe(wait, addresses);
      wait.probedMs = nowMs;
    }
    if (wait.missedProbesByIp.size === 0 || nowMs - (wait.vrrpBackupSinceMs ?? nowMs) >= electionMs)
      this.#waits.delete(virtualRouterId);
  }

  #probe({ missedProbesByIp, probedMs }: AddressWait, addresses: readonly AddressOnDevice[]): void {
    const bindings = addresses.filter(({ ip }) => missedProbesByIp.has(ip)).map(toBinding);
    const replies = probedMs === undefined ? undefined : this.#hostNetwork.listProbeReplies(bindings);
    const before = new Map(missedProbesByIp);
    missedProbesByIp.clear();
    for (const binding of bindings) {
      const count = replies?.has(binding) === false ? (before.get(binding.vip) ?? 0) + 1 : 0;
      if (count < missedProbesUntilFree) missedProbesByIp.set(binding.vip, count);
    }
    this.#hostNetwork.probeForVips(bindings);
  }
}
