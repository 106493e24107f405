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
  const wanted = caches.keyed(keyOfDesired, desired.vips);
  // A device can have one address with several prefixes.
  const present = caches.group(keyOfObserved, caches.keyed(itself, observed.addresses));
  const unwanted = caches.join(ifUnwanted, [present, wanted]);
  const missing = new Set(caches.join(ifMissing, [wanted, present]).values());
  const ownUnwanted = caches.join(ifOwn, [unwanted, caches.keyed(keyOfOwned, ownedVips)]);
  const obsolete = [...ownUnwanted.keys()].toSorted().flatMap((key) => ownUnwanted.get(key) ?? []);
  return {
    missing: missing.size === 0 ? [] : desired.vips.filter((binding) => missing.has(binding)),
    obsolete,
    owned: caches.memo(listOwned, desired.vips, { obsolete, ownedVips }),
    desiredVips: caches.tally(vipOf, wanted),
  };
}

type Addresses = readonly ObservedAddress[] | undefined;

/** `Caches` keeps one result for each function, so each use needs a function of its own. */
const keyOfDesired = (binding: VipBinding) => formatBinding(binding);
const keyOfOwned = (binding: VipBinding) => formatBinding(binding);
const itself = (address: ObservedAddress) => address;
const keyOfObserved = ({ ip, device }: ObservedAddress) => formatBinding({ vip: ip, device });
const vipOf = ({ vip }: VipBinding) => [vip];
const ifUnwanted = (present: Addresses, wanted: unknown) => (wanted === undefined ? present : undefined);
const ifMissing = (wanted: VipBinding | undefined, present: Addresses) =>
  present === undefined ? wanted : undefined;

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
