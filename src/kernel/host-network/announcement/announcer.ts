import { LvsError, type IpAddress } from '#base';
import {
  AF_PACKET,
  SOCK_CLOEXEC,
  SOCK_RAW,
  errno,
  formatErrno,
  isLittleEndianHost,
  type Libc,
} from '#netlink';
import { encodeAnnouncement, encodeProbe, type AnnouncementFrame } from './announcement-frames.ts';
import type { ObservedLink, VipBinding } from '../types.ts';

/**
 * When announcements are sent after a VIP is bound, in milliseconds. There are five, because single frames are lost
 * while a switch port comes up, and five more after five seconds. These are keepalived's defaults for a new VRRP
 * master.
 */
export const announcementTimesMs = [0, 100, 250, 500, 1000, 5000, 5100, 5250, 5500, 6000] as const;

/**
 * Calls `callback` after the delay.
 * @returns a function that cancels the timer
 */
export type StartTimer = (callback: () => void, delayMs: number) => () => void;

export interface AnnouncerOptions {
  readonly libc: Libc;
  readonly startTimer?: StartTimer;
}

/** Lists the addresses that are on the host's interfaces now. */
export type ListBoundVips = () => readonly Pick<VipBinding, 'vip' | 'device'>[];

interface Announcement {
  readonly frame: AnnouncementFrame;
  readonly linkIndex: number;
}

/** Announces VIPs to neighbours with raw frames over AF_PACKET. Needs only CAP_NET_RAW. */
export class Announcer {
  readonly #libc: Libc;
  readonly #startTimer: StartTimer;
  /**
   * The announcements that are still being repeated (a *burst*), by VIP and device. A released VIP is removed, because
   * it must not be announced again.
   */
  readonly #bursts = new Map<string, Announcement>();
  readonly #cancels = new Set<() => void>();
  /** Opened at the first announcement and kept, as later copies must leave from the same network namespace. */
  #fd = -1;

  constructor(options: AnnouncerOptions) {
    this.#libc = options.libc;
    this.#startTimer = options.startTimer ?? startUnrefTimer;
  }

  /**
   * Sends the first copy now and the others later. Links without ARP are skipped.
   * @param listBound called before each later copy, because an address that has moved must not be announced
   * @returns the error of each binding that failed. It is only a warning, because neighbours that query the VIP still
   * get a reply.
   */
  announce(
    bindings: readonly VipBinding[],
    links: readonly ObservedLink[],
    listBound?: ListBoundVips,
  ): Map<VipBinding, LvsError> {
    const failures = new Map<VipBinding, LvsError>();
    const byName = new Map(links.map((link) => [link.name, link]));
    const started: [VipBinding, Announcement][] = [];
    for (const binding of bindings) {
      const link = byName.get(binding.device);
      if (link === undefined || !link.hasArp || link.hardwareAddress.length !== 6) continue;
      const frame = encodeAnnouncement(binding.vip, link.hardwareAddress);
      started.push([binding, { frame, linkIndex: link.index }]);
    }
    if (started.length === 0) return failures;
    const errors = this.#send(started.map(([, announcement]) => announcement));
    for (const [index, [binding, announcement]] of started.entries()) {
      const error = errors[index];
      if (error !== undefined) failures.set(binding, error);
      if (error?.code !== 'LVS_KERNEL_PERMISSION') this.#bursts.set(burstKey(binding), announcement);
    }
    const startedBursts = started.map(
      ([binding, announcement]) => [burstKey(binding), announcement] as const,
    );
    if (this.#bursts.size > 0)
      for (const delayMs of announcementTimesMs.slice(1)) this.#sendLater(startedBursts, delayMs, listBound);
    return failures;
  }

  /** Sends one frame from this link, so that Ethernet switches learn the port of its hardware address. */
  announceOnce(ip: IpAddress | undefined, link: ObservedLink | undefined): void {
    if (ip === undefined || link === undefined) return;
    const { index, hardwareAddress } = link;
    this.#send([{ frame: encodeAnnouncement(ip, hardwareAddress), linkIndex: index }]);
  }

  /** Probes for other hosts that have this host's addresses. `AddressOwnerListener` receives their replies. */
  probe(bindings: readonly VipBinding[], links: readonly ObservedLink[]): void {
    const probes = bindings.flatMap(({ vip, device }) => {
      const link = links.find(({ name }) => name === device);
      return link?.hasArp === true && link.hardwareAddress.length === 6
        ? [{ frame: encodeProbe(vip, link.hardwareAddress), linkIndex: link.index }]
        : [];
    });
    this.#send(probes);
  }

  /** Stops the bursts of these VIPs. */
  forget(bindings: readonly VipBinding[]): void {
    for (const binding of bindings) this.#bursts.delete(burstKey(binding));
  }

  /** Idempotent. */
  close(): void {
    for (const cancel of this.#cancels) cancel();
    this.#cancels.clear();
    this.#bursts.clear();
    if (this.#fd >= 0) this.#libc.close(this.#fd);
    this.#fd = -1;
  }

  #sendLater(
    bursts: readonly (readonly [string, Announcement])[],
    delayMs: number,
    listBound: ListBoundVips | undefined,
  ): void {
    const isLast = delayMs === announcementTimesMs.at(-1);
    const cancel = this.#startTimer(() => {
      this.#cancels.delete(cancel);
      const current = bursts.filter(([key, announcement]) => this.#bursts.get(key) === announcement);
      const bound = listBound && new Set(listBound().map(burstKey));
      // Errors of later copies are ignored, because the first copy has reported them.
      this.#send(current.filter(([key]) => bound?.has(key) ?? true).map(([, announcement]) => announcement));
      if (isLast) for (const [key] of current) this.#bursts.delete(key);
    }, delayMs);
    this.#cancels.add(cancel);
  }

  #send(announcements: readonly Announcement[]): (LvsError | undefined)[] {
    if (announcements.length === 0) return [];
    const error = this.#open();
    if (error !== undefined) return announcements.map(() => error);
    return announcements.map(({ frame, linkIndex }) => {
      const address = encodeLinkAddress(frame, linkIndex);
      const sent = this.#libc.sendto(this.#fd, frame.bytes, frame.bytes.length, 0, address, address.length);
      return sent < 0 ? announceError(this.#libc.errno(), 'sendto') : undefined;
    });
  }

  #open(): LvsError | undefined {
    if (this.#fd >= 0) return undefined;
    // Protocol 0: a socket that only sends and never queues what others receive.
    this.#fd = this.#libc.socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
    return this.#fd < 0 ? announceError(this.#libc.errno(), 'socket AF_PACKET') : undefined;
  }
}

/** struct sockaddr_ll: family, ethertype (network order), interface index; the rest only matters when receiving. */
function encodeLinkAddress(frame: AnnouncementFrame, linkIndex: number): Uint8Array {
  const bytes = new Uint8Array(20);
  const view = new DataView(bytes.buffer);
  view.setUint16(0, AF_PACKET, isLittleEndianHost);
  view.setUint16(2, frame.etherType, false);
  view.setInt32(4, linkIndex, isLittleEndianHost);
  return bytes;
}

function announceError(value: number, operation: string): LvsError {
  const isPermission = value === errno.EPERM || value === errno.EACCES;
  return new LvsError(
    isPermission ? 'LVS_KERNEL_PERMISSION' : 'LVS_KERNEL_REFUSED',
    `A VIP could not be announced to neighbours: ${operation}: ${formatErrno(value)}.`,
    {
      operation,
      errno: value,
      hint: isPermission
        ? 'Give the process CAP_NET_RAW; until then neighbours learn of a moved VIP late.'
        : 'Check that the interface is up.',
    },
  );
}

function burstKey(binding: Pick<VipBinding, 'vip' | 'device'>): string {
  return `${binding.vip} ${binding.device}`;
}

/** Announcements never keep a process alive. */
function startUnrefTimer(callback: () => void, delayMs: number): () => void {
  const timer = setTimeout(callback, delayMs);
  timer.unref();
  return () => clearTimeout(timer);
}
