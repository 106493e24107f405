import { keepIfEqual, type Caches, type IpAddress } from '#base';
import { isOwnAddress, type ObservedAddress, type VipBinding } from '#host-network/pure';
import type { ChangesInput } from '../types.ts';

/** Our addresses in the kernel, compared with the desired ones. */
export interface VipOwnership {
  /** The desired bindings that the host lacks. One that it has is used, no matter which program added it. */
  readonly missing: readonly VipBinding[];
  /** Our bindings that are no longer desired. */
  readonly stray: readonly VipBinding[];
  /** The desired and the stray bindings. */
  readonly owned: readonly VipBinding[];
  readonly desiredVips: ReadonlyMap<IpAddress, unknown>;
}

export function computeVipOwnership(
  { desired, observed, ownedVips }: ChangesInput,
  caches: Caches,
): VipOwnership {
  const wanted = caches.keyed(keyOfDesired, desired.vips);
  // A device can have one address with several prefixes.
  const present = caches.group(placeOf, caches.keyed(itself, observed.addresses));
  const unwanted = caches.join(ifUnwanted, [present, wanted]);
  const missing = new Set(caches.join(ifMissing, [wanted, present]).values());
  const own = caches.join(ifOwn, [unwanted, caches.keyed(keyOfOwned, ownedVips)]);
  const stray = [...own.keys()].toSorted().flatMap((key) => own.get(key) ?? []);
  return {
    missing: missing.size === 0 ? [] : desired.vips.filter((binding) => missing.has(binding)),
    stray,
    owned: caches.memo(listOwned, desired.vips, { stray, ownedVips }),
    desiredVips: caches.tally(vipOf, wanted),
  };
}

type Addresses = readonly ObservedAddress[] | undefined;

const keyOfDesired = (binding: VipBinding) => formatBinding(binding);
const keyOfOwned = (binding: VipBinding) => formatBinding(binding);
const itself = (address: ObservedAddress) => address;
const placeOf = ({ ip, device }: ObservedAddress) => formatBinding({ vip: ip, device });
const vipOf = ({ vip }: VipBinding) => [vip];
const ifUnwanted = (present: Addresses, wanted: unknown) => (wanted === undefined ? present : undefined);
const ifMissing = (wanted: VipBinding | undefined, present: Addresses) =>
  present === undefined ? wanted : undefined;

function ifOwn(present: Addresses, listed: VipBinding | undefined): VipBinding | undefined {
  const own = present?.find((address) => isOwnAddress(address, listed !== undefined));
  return own && (listed ?? { vip: own.ip, device: own.device, announce: false });
}

function listOwned(
  wanted: readonly VipBinding[],
  { stray, ownedVips }: Pick<VipOwnership, 'stray'> & Pick<ChangesInput, 'ownedVips'>,
): readonly VipBinding[] {
  return keepIfEqual(ownedVips, [...wanted, ...stray]);
}

/** `192.0.2.1@eth0`: one address on one device. */
export function formatBinding({ vip, device }: Pick<VipBinding, 'vip' | 'device'>): string {
  return `${vip}@${device}`;
}
