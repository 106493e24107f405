import type { IpAddress } from '#base';
import type { HostNetwork } from '#host-network';
import type { AddressOnDevice, Instance } from '../keepalived/keepalived-configuration.ts';
import { toBinding } from './vrrp-instances.ts';

/** The wait of one VRRP instance for addresses that another director holds. */
interface Wait {
  /** The withheld addresses, each with the number of probes in a row that got no reply. */
  readonly misses: Map<IpAddress, number>;
  vrrpBackupSinceMs: number | undefined;
  probedMs: number | undefined;
}

const replyTimeoutMs = 900;
const missesUntilFree = 2;

/**
 * Keeps a director that joins from taking addresses that another director holds. The holder may not send VRRP adverts
 * to this director yet: its list of peers lacks this one, it runs without failover, or a firewall is in the way.
 * keepalived would then become master here too.
 *
 * The instance therefore starts without these addresses, and with the lowest priority. It gets them once it has stayed
 * a backup, which proves that adverts arrive, or once their holder stops replying.
 */
export class JoinGuard {
  readonly #hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>;
  /** The VIPs that another director holds, until `admit` has seen them. */
  readonly #held = new Set<IpAddress>();
  /** By VRID. */
  readonly #waits = new Map<number, Wait>();

  constructor(hostNetwork: Pick<HostNetwork, 'probeForVips' | 'listProbeReplies'>) {
    this.#hostNetwork = hostNetwork;
  }

  /**
   * Records that another director has replied to the ARP or neighbour probe for a VIP that is about to be given to
   * keepalived.
   */
  noteHeld(vip: IpAddress): void {
    this.#held.add(vip);
  }

  isWaiting(virtualRouterId: number): boolean {
    return this.#waits.has(virtualRouterId);
  }

  isWithheld(virtualRouterId: number, ip: IpAddress): boolean {
    return this.#waits.get(virtualRouterId)?.misses.has(ip) === true;
  }

  /**
   * Returns the instances without the addresses that must be withheld from keepalived for now.
   * @param isJoining whether this director has no address of the instance yet
   * @param gateways the gateway addresses. They are not probed before they are shared, so they are withheld together
   * with any held VIP of their instance
   */
  admit(
    instances: readonly Instance[],
    isJoining: (instance: Instance) => boolean,
    gateways: readonly IpAddress[],
  ): readonly Instance[] {
    for (const id of this.#waits.keys())
      if (!instances.some(({ virtualRouterId }) => virtualRouterId === id)) this.#waits.delete(id);
    return instances.map((instance) => {
      const { virtualRouterId, addresses } = instance;
      const held =
        this.#held.size === 0 ? [] : addresses.map(({ ip }) => ip).filter((ip) => this.#held.delete(ip));
      if (held.length > 0 && !this.isWaiting(virtualRouterId) && isJoining(instance)) {
        const misses = new Map(addresses.flatMap(({ ip }) => (gateways.includes(ip) ? [[ip, 0]] : [])));
        this.#waits.set(virtualRouterId, { misses, vrrpBackupSinceMs: undefined, probedMs: undefined });
      }
      const wait = this.#waits.get(virtualRouterId);
      if (wait === undefined) return instance;
      for (const ip of held) wait.misses.set(ip, 0);
      return { ...instance, addresses: addresses.filter(({ ip }) => !wait.misses.has(ip)) };
    });
  }

  /**
   * Ends the wait of an instance when that is safe. Call it once a second.
   * @param role undefined while keepalived cannot take part in the election
   * @param electionMs the time after which a keepalived that hears no adverts is master
   */
  reconcile(
    { virtualRouterId, addresses }: Pick<Instance, 'virtualRouterId' | 'addresses'>,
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
    if (wait.misses.size === 0 || nowMs - (wait.vrrpBackupSinceMs ?? nowMs) >= electionMs)
      this.#waits.delete(virtualRouterId);
  }

  #probe({ misses, probedMs }: Wait, addresses: readonly AddressOnDevice[]): void {
    const bindings = addresses.filter(({ ip }) => misses.has(ip)).map(toBinding);
    const replies = probedMs === undefined ? undefined : this.#hostNetwork.listProbeReplies(bindings);
    const before = new Map(misses);
    misses.clear();
    for (const binding of bindings) {
      const count = replies?.has(binding) === false ? (before.get(binding.vip) ?? 0) + 1 : 0;
      if (count < missesUntilFree) misses.set(binding.vip, count);
    }
    this.#hostNetwork.probeForVips(bindings);
  }
}
