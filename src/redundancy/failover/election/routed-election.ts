import { routedMasterId } from '#api';
import type { IpAddress } from '#base';
import type { ObservedAddress } from '#host-network';
import { lifetimeSeconds } from '../addresses/address-lifetimes.ts';
import { RoutedAddresses } from '../addresses/routed-addresses.ts';
import { isMasterOf } from '../vrrp/vrrp-instances.ts';
import type { RouterOptions, VrrpRouter } from '../vrrp/vrrp-router.ts';

/** A keepalived that has just started needs this long to be elected routed master. */
const electionMs = 5000;

/** Follows the election of the routed master, the director that never withdraws the routed VIPs. */
export class RoutedElection {
  readonly #router: VrrpRouter;
  readonly addresses: RoutedAddresses;
  #otherMasterSinceMs: number | undefined;

  constructor(router: VrrpRouter, { link }: RouterOptions) {
    this.#router = router;
    this.addresses = new RoutedAddresses(link, router.keepalived.commandFiles, lifetimeSeconds);
  }

  hasOtherMaster(nowMs: number): boolean {
    return nowMs - (this.#otherMasterSinceMs ?? nowMs) >= electionMs;
  }

  /** @returns undefined if none is elected */
  findMaster(host: readonly ObservedAddress[]): 'This' | 'Other' | undefined {
    const { electsRoutedMaster, keepalived, policy } = this.#router;
    if (!electsRoutedMaster || !keepalived.isRunning) return undefined;
    return isMasterOf(routedMasterId(policy.configuration.virtualRouterId), host) ? 'This' : 'Other';
  }

  /** Call it before keepalived is configured. */
  prepare(vips: readonly IpAddress[] | undefined): void {
    const didElect = this.#router.electsRoutedMaster;
    this.#router.setRouted(vips !== undefined);
    const elects = this.#router.electsRoutedMaster;
    // keepalived runs the commands once more when their instance ends, and would restore the last routed VIPs.
    if (vips === undefined ? didElect && !elects : elects) this.addresses.writeCommands(vips ?? []);
  }

  reconcile(vips: readonly IpAddress[], master: 'This' | 'Other' | undefined, nowMs: number): void {
    this.#otherMasterSinceMs = master === 'Other' ? (this.#otherMasterSinceMs ?? nowMs) : undefined;
    this.addresses.reconcile(
      vips,
      master ?? (this.#router.electsRoutedMaster ? 'Unknown' : undefined),
      nowMs,
    );
  }
}
