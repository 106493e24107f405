import { existsSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { ipBits, ipFamily, isSameList, type IpAddress } from '#base';
import { isOwnAddress, routedVipDevice, type HostNetwork, type VipBinding } from '#host-network';
import { writeFileAtomically, recordWriteResult } from '#runtime';
import type { RoutedMaster } from '../keepalived/keepalived-configuration.ts';

type RoutedVipNetwork = Pick<HostNetwork, 'observeAddresses' | 'setVipLifetime' | 'keepLocalRoutes'>;

/** How often the lifetimes are renewed. */
const renewMs = 15_000;
/**
 * How long the last election result still counts while keepalived does not run. keepalived may be down briefly, and in
 * a pod it exits just before the director. On exit, keepalived gives the VIPs a lifetime of a minute. The result must
 * expire sooner, so that the director makes the VIPs permanent in time.
 */
const resultExpiryMs = 30_000;

/**
 * Manages the VIPs on `lvs0`, which a BGP speaker announces on each director. They expire on a director that stops
 * renewing them, so that routers send clients to the others. They are permanent on one elected director, the routed
 * master. When that role moves, keepalived changes the lifetimes on both hosts, without a director process.
 *
 * Routers need a moment to converge, and static routes never do. A local route therefore remains, through which the
 * kernel serves the traffic that still arrives.
 */
export class RoutedAddresses {
  readonly #hostNetwork: RoutedVipNetwork;
  readonly #commands: RoutedMaster['commands'];
  readonly #lifetimeSeconds: number;
  #vipsInCommands: readonly IpAddress[] | undefined;
  #lastRenewalKey: string | undefined;
  #localRouteVips: readonly IpAddress[] = [];
  #renewedMs = Number.NEGATIVE_INFINITY;
  #elected: { readonly routedMaster: 'This' | 'Other'; readonly atMs: number } | undefined;

  constructor(hostNetwork: RoutedVipNetwork, commands: RoutedMaster['commands'], lifetimeSeconds: number) {
    this.#hostNetwork = hostNetwork;
    this.#lifetimeSeconds = lifetimeSeconds;
    this.#commands = commands;
  }

  /**
   * Renews the lifetimes. Call it once a second.
   * @param vips the VIPs that this director wants on `lvs0`. VIPs that remain there for a drain are renewed too.
   * @param elected the routed master: `Unknown` if keepalived is not running, undefined if there is no election
   */
  reconcile(
    vips: readonly IpAddress[],
    elected: 'This' | 'Other' | 'Unknown' | undefined,
    nowMs: number,
  ): void {
    if (elected === 'This' || elected === 'Other') this.#elected = { routedMaster: elected, atMs: nowMs };
    else if (this.#elected !== undefined && nowMs - this.#elected.atMs >= resultExpiryMs)
      this.#elected = undefined;
    const routedMaster = this.#elected?.routedMaster;
    const mayExpire = (routedMaster ?? elected) !== undefined;
    // Without an election, a changed list of VIPs causes no renewal. A new VIP is permanent already, and setting
    // lifetimes is slow, because the kernel searches all addresses for each one.
    const renewalKey = mayExpire ? `${routedMaster} ${vips.join()}` : 'permanent';
    const isDue = routedMaster !== undefined && nowMs - this.#renewedMs >= renewMs;
    if (renewalKey === this.#lastRenewalKey && !isDue) return;
    const boundVips = setRoutedVipLifetimes(
      this.#hostNetwork,
      routedMaster === 'Other' ? this.#lifetimeSeconds : undefined,
    );
    this.#keepRoutes(mayExpire ? boundVips : []);
    this.#lastRenewalKey = renewalKey;
    this.#renewedMs = nowMs;
  }

  /**
   * Removes the local routes of these VIPs. Call it before they are released, because no iptables rule filters their
   * packets afterwards.
   */
  release(bindings: readonly VipBinding[]): void {
    const released = new Set(bindings.map(({ vip }) => vip));
    const remainingRoutes = this.#localRouteVips.filter((vip) => !released.has(vip));
    if (remainingRoutes.length < this.#localRouteVips.length) this.#keepRoutes(remainingRoutes);
  }

  #keepRoutes(vips: readonly IpAddress[]): void {
    this.#hostNetwork.keepLocalRoutes(vips);
    this.#localRouteVips = vips;
  }

  /**
   * Writes the ip(8) batch files that keepalived runs when its role changes: `keep` makes the VIPs permanent, and
   * `limit` gives them a lifetime. Call it before keepalived starts or reloads, because it uses them at once.
   */
  writeCommands(vips: readonly IpAddress[]): void {
    const { keep, limit } = this.#commands;
    if (isSameList(vips, this.#vipsInCommands) && existsSync(keep)) return;
    try {
      mkdirSync(dirname(keep), { recursive: true, mode: 0o700 });
      for (const [file, lifetime] of [
        [keep, 'forever'],
        [limit, String(this.#lifetimeSeconds)],
      ] as const)
        replaceFile(file, vips.map((vip) => formatCommand(vip, lifetime)).join(''));
      this.#vipsInCommands = vips;
      recordWriteResult(keep);
    } catch (error) {
      // The next reconcile retries. The director itself needs none of these files.
      this.#vipsInCommands = undefined;
      recordWriteResult(keep, error);
    }
  }
}

/**
 * Sets the lifetime of the VIPs on `lvs0`. Addresses of other programs are left alone.
 * @param seconds the lifetime, or undefined for permanent
 * @returns the addresses that were changed
 */
export function setRoutedVipLifetimes(
  hostNetwork: RoutedVipNetwork,
  seconds: number | undefined,
): readonly IpAddress[] {
  const ownBindings = hostNetwork
    .observeAddresses()
    .filter(
      (address) =>
        address.device === routedVipDevice &&
        address.prefixLength === ipBits(address.family) &&
        isOwnAddress(address, true),
    )
    .map(({ ip, device }) => ({ vip: ip, device, announce: false }));
  hostNetwork.setVipLifetime(ownBindings, seconds);
  return ownBindings.map(({ vip }) => vip);
}

/** Replaces a file, in place if the disk is full. With stale commands, keepalived would restore released VIPs. */
function replaceFile(file: string, text: string): void {
  try {
    writeFileAtomically(file, text, { sync: false });
  } catch {
    writeFileSync(file, text, { flag: 'r+' });
    truncateSync(file, text.length);
  }
}

function formatCommand(vip: IpAddress, lifetime: string): string {
  const family = ipFamily(vip);
  const preferred = family === 'IPv4' ? lifetime : '0 nodad';
  return (
    `address replace ${vip}/${ipBits(family)} dev ${routedVipDevice} valid_lft ${lifetime} preferred_lft ${preferred} ` +
    'noprefixroute\n'
  );
}
