import { routedElectionVrid } from '#api';
import type { IpAddress } from '#base';
import type { ObservedAddress } from '#host-network';
import { vipLifetimeSeconds } from '../addresses/address-lifetimes.ts';
import { RoutedAddresses } from '../addresses/routed-addresses.ts';
import { isMasterOf } from '../vrrp/vrrp-instances.ts';
import type { RouterOptions, VrrpRouter } from '../vrrp/vrrp-router.ts';

/** A keepalived that has just started needs this long to win the election. */
const electionMs = 5000;

/**
 * Follows the VRRP election of the *routed master*. Every director announces the routed VIPs by BGP, and may withdraw
 * them when it is unfit. The routed master is the one director that never withdraws them, so that some director always
 * serves them.
 */
export class RoutedElection {
  readonly #router: VrrpRouter;
  readonly addresses: RoutedAddresses;
  #otherMasterSinceMs: number | undefined;

  constructor(router: VrrpRouter, { hostNetwork }: RouterOptions) {
    this.#router = router;
    this.addresses = new RoutedAddresses(hostNetwork, router.keepalived.commandFiles, vipLifetimeSeconds);
  }

  /** Whether another director has been the routed master for longer than this one would need to be elected. */
  hasOtherMaster(nowMs: number): boolean {
    return nowMs - (this.#otherMasterSinceMs ?? nowMs) >= electionMs;
  }

  /** @returns which director is the routed master, or undefined if no election runs */
  findMaster(hostAddresses: readonly ObservedAddress[]): 'This' | 'Other' | undefined {
    const { electsRoutedMaster, keepalived, policy } = this.#router;
    if (!electsRoutedMaster || !keepalived.isRunning) return undefined;
    return isMasterOf(routedElectionVrid(policy.configuration.virtualRouterId), hostAddresses)
      ? 'This'
      : 'Other';
  }

  /**
   * Turns the election on or off, and writes the `ip` commands that keepalived runs when the routed master changes.
   * Call it before keepalived is configured.
   * @param vips the routed VIPs, or undefined if there are none
   */
  prepare(vips: readonly IpAddress[] | undefined): void {
    const didElect = this.#router.electsRoutedMaster;
    this.#router.setHasRoutedVips(vips !== undefined);
    const elects = this.#router.electsRoutedMaster;
    // When the election ends, the commands are emptied. keepalived runs them once more as it stops the instance, and
    // would otherwise restore the last routed VIPs.
    if (vips === undefined ? didElect && !elects : elects) this.addresses.writeCommands(vips ?? []);
  }

  /**
   * Renews the lifetimes of the routed VIPs. They are permanent on the routed master, and expire on any other director
   * that stops renewing them.
   */
  reconcile(vips: readonly IpAddress[], master: 'This' | 'Other' | undefined, nowMs: number): void {
    this.#otherMasterSinceMs = master === 'Other' ? (this.#otherMasterSinceMs ?? nowMs) : undefined;
    this.addresses.reconcile(
      vips,
      master ?? (this.#router.electsRoutedMaster ? 'Unknown' : undefined),
      nowMs,
    );
  }
}
