/**
 * Finds the directors that relay packets of routed VIPs. One joins by a message, because a release without the relay
 * would reset what it gets. It stays while its kernel responds, because the relay needs no process.
 *
 * ```
 * "LR", format (1 byte), how the sender takes relayed packets (1): not at all, on its link, or through the tunnel
 * ```
 */
import { connect } from 'node:net';
import type { Clock, IpAddress } from '#base';
import { ringTunnel, tunnelHardwareAddress, type HostNetwork } from '#host-network';
import { messageTags, type Peers } from '#peers';

const magic = Buffer.from(`${messageTags.relay}\u0001`, 'latin1');
const ways = { none: 0, link: 1, tunnel: 2 } as const;

/** Directors send their message once a second. */
const silentMs = 1500;
/** The kernel sends three probes, one per second. */
const answerMs = 3500;

export interface RingMembersOptions {
  readonly link: Pick<HostNetwork, 'listProbeReplies' | 'probeNeighbours'>;
  readonly peers?: Pick<Peers, 'listen' | 'send'> | undefined;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

interface Member {
  heardMs: number;
  askedMs: number;
  hardwareAddress?: string | undefined;
}

export class RingMembers {
  readonly #options: RingMembersOptions;
  readonly #way: number;
  readonly #members = new Map<IpAddress, Member>();
  readonly #outsiders = new Set<IpAddress>();

  constructor(hasTunnel: boolean, options: RingMembersOptions) {
    this.#options = options;
    this.#way = hasTunnel ? ways.tunnel : ways.link;
    options.peers?.listen('relay', (bytes, from) => {
      if (!magic.equals(bytes.subarray(0, magic.length))) return;
      if (bytes[magic.length] === this.#way) return this.add(from);
      this.#members.delete(from);
      this.#outsiders.add(from);
    });
  }

  add(ip: IpAddress): void {
    const heardMs = this.#options.clock.monotonicMs();
    this.#members.set(ip, { ...this.#members.get(ip), heardMs, askedMs: Number.NEGATIVE_INFINITY });
  }

  announce(isMember: boolean): void {
    this.#options.peers?.send(Buffer.from([...magic, isMember ? this.#way : ways.none]));
  }

  /** Whether it is clear how to treat this director. */
  knows(ip: IpAddress): boolean {
    return this.#members.get(ip)?.hardwareAddress !== undefined || this.#outsiders.has(ip);
  }

  /**
   * Probes the silent members, and drops the dead ones. Call it once a second.
   * @returns the members among the candidates, each with its hardware address once that is known
   */
  survey(
    candidates: readonly IpAddress[],
    own: { readonly ip: IpAddress; readonly device: string },
  ): ReadonlyMap<IpAddress, string | undefined> {
    const { link, clock } = this.#options;
    const nowMs = clock.monotonicMs();
    const hasTunnel = this.#way === ways.tunnel;
    const bindings = candidates.map((vip) => ({ vip, device: own.device, announce: true }));
    const answers = link.listProbeReplies(hasTunnel ? [] : bindings);
    const found = new Map<IpAddress, string | undefined>();
    for (const binding of bindings) {
      const ip = binding.vip;
      const member = this.#members.get(ip);
      if (member === undefined) continue;
      const answer = hasTunnel ? tunnelHardwareAddress(ip) : answers.get(binding);
      member.hardwareAddress = answer ?? member.hardwareAddress;
      const isDue = nowMs - member.askedMs >= answerMs;
      if (isDue && Number.isFinite(member.askedMs) && (hasTunnel || answer === undefined)) {
        this.#members.delete(ip);
        continue;
      }
      found.set(ip, member.hardwareAddress);
      if (!isDue || (answer !== undefined && nowMs - member.heardMs < silentMs)) continue;
      member.askedMs = nowMs;
      if (hasTunnel) this.#knock(ip, own.ip);
      else link.probeNeighbours([binding]);
    }
    return found;
  }

  /** ARP does not cross routers, but a running kernel refuses a connection to a closed port. */
  #knock(host: IpAddress, localAddress: IpAddress): void {
    const socket = connect({ host, port: ringTunnel.port, localAddress, timeout: answerMs }).unref();
    const end = (isAlive: boolean): void => {
      socket.destroy();
      if (isAlive && this.#members.has(host)) this.add(host);
    };
    socket.on('connect', () => end(true)).on('timeout', () => end(false));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'ECONNREFUSED'));
  }
}
