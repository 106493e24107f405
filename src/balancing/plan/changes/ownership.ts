import { keepIfEqual, type Caches, type IpAddress } from '#base';
import { isOwnAddress, type ObservedAddress, type VipBinding } from '#host-network/pure';
import type { ChangesInput } from '../types.ts';

/** Our addresses in the kernel, compared with the desired ones. */
export interface VipOwnership {
  /**
   * The desired bindings that the host lacks. If the host has a binding, it is used, no matter which program added it.
   */
  readonly missing: readonly VipBinding[];
  /** Our bindings that are no longer desired. */
  readonly obsolete: readonly VipBinding[];
  /** The desired and the obsolete bindings. */
  readonly owned: readonly VipBinding[];
  readonly desiredVips: ReadonlyMap<IpAddress, unknown>;
}

export function computeVipOwnership(
  { desired, observed, ownedVips }: ChangesInput,
  caches: Caches,
): VipOwnership {
  const desiredBindings = caches.keyed(keyOfDesired, desired.vips);
  // A device can have one address with several prefixes.
  const observedAddresses = caches.group(keyOfObserved, caches.keyed(itself, observed.addresses));
  const undesiredAddresses = caches.join(ifUndesired, [observedAddresses, desiredBindings]);
  const missing = new Set(caches.join(ifMissing, [desiredBindings, observedAddresses]).values());
  const ownUndesired = caches.join(ifOwn, [undesiredAddresses, caches.keyed(keyOfOwned, ownedVips)]);
  const obsolete = [...ownUndesired.keys()].toSorted().flatMap((key) => ownUndesired.get(key) ?? []);
  return {
    missing: missing.size === 0 ? [] : desired.vips.filter((binding) => missing.has(binding)),
    obsolete,
    owned: caches.memo(listOwned, desired.vips, { obsolete, ownedVips }),
    desiredVips: caches.tally(vipOf, desiredBindings),
  };
}

type Addresses = readonly ObservedAddress[] | undefined;

/**
 * `Caches` keeps one result for each function. So each use needs a function of its own, although these two do the same.
 */
const keyOfDesired = (binding: VipBinding) => formatBinding(binding);
const keyOfOwned = (binding: VipBinding) => formatBinding(binding);
const itself = (address: ObservedAddress) => address;
const keyOfObserved = ({ ip, device }: ObservedAddress) => formatBinding({ vip: ip, device });
const vipOf = ({ vip }: VipBinding) => [vip];
const ifUndesired = (present: Addresses, wanted: unknown) => (wanted === undefined ? present : undefined);
const ifMissing = (wanted: VipBinding | undefined, present: Addresses) =>
  present === undefined ? wanted : undefined;

/**
 * Returns the binding if the address is ours. The kernel's protocol number on the address decides; if it keeps none,
 * the ledger does.
 */
function ifOwn(present: Addresses, inLedger: VipBinding | undefined): VipBinding | undefined {
  const ownAddress = present?.find((address) => isOwnAddress(address, inLedger !== undefined));
  return ownAddress && (inLedger ?? { vip: ownAddress.ip, device: ownAddress.device, announce: false });
}

function listOwned(
  wanted: readonly VipBinding[],
  { obsolete, ownedVips }: Pick<VipOwnership, 'obsolete'> & Pick<ChangesInput, 'ownedVips'>,
): readonly VipBinding[] {
  return keepIfEqual(ownedVips, [...wanted, ...obsolete]);
}

/** `192.0.2.1@eth0`: one address on one device. */
export function formatBinding({ vip, device }: Pick<VipBinding, 'vip' | 'device'>): string {
  return `${vip}@${device}`;
}
