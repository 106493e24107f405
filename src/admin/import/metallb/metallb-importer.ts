import { apiVersion } from '#api';
import { isInIpRange, tryParseIpAddress, type IpRange } from '#base';
import type { ImportResult, ImportedObject, Importer } from '../importer.ts';
import {
  behaviourChangeNote,
  notImportedNote,
  formatLocation,
  quote,
  infoNote,
  sourceError,
  type Note,
} from '../notes.ts';
import { keepValidObjects } from '../valid-objects.ts';
import { convertPeers } from './bgp-peers.ts';
import type { MetalLbConfiguration, MetalLbPool, MetalLbService } from './configuration.ts';
import { noteInterfaces, type AdvertisedPool } from './interfaces.ts';
import { convertAddresses } from './pool-addresses.ts';
import { convertPoolAccess, notePoolOrder } from './pool-admission.ts';
import { convertAnnouncement, isAdvertisedBy } from './pool-announcement.ts';
import { readConfiguration } from './read-objects.ts';

/** Services need no conversion, because the controller reads MetalLB's annotations. So the result is pools and peers. */
export const metallbImporter: Importer = {
  name: 'metallb',
  reads: 'its objects from "kubectl get -o yaml", or its old ConfigMap',
  flags: [],
  convert: ({ file }) => keepValidObjects(convertConfiguration(readConfiguration(file))),
};

function convertConfiguration(configuration: MetalLbConfiguration): ImportResult {
  const { pools, advertisements, services } = configuration;
  rejectDuplicates(pools);
  // The access of a pool says which namespaces may use it, and whether Services get its addresses without naming it.
  const poolAccesses = pools.map(convertPoolAccess);
  // Each pool removes its addresses from this map below, so only those without a pool remain.
  const addressesWithoutPool = Map.groupBy(services.flatMap(addressUsesOf), ({ address }) => address);
  const advertised: AdvertisedPool[] = [];
  const objects = poolAccesses.map((access): ImportedObject => {
    const { pool, namespaces, namespaceSelector, isDefault } = access;
    const addresses = convertAddresses(pool);
    const poolAdvertisements = advertisements.filter((advertisement) => isAdvertisedBy(pool, advertisement));
    const { announce, notes } = convertAnnouncement(
      pool,
      addresses.ranges,
      poolAdvertisements,
      configuration,
    );
    advertised.push({ name: pool.name, ranges: addresses.ranges, advertisements: poolAdvertisements });
    const sharingNamespaces = namespacesThatShare(takeAddressUses(addressesWithoutPool, addresses.ranges));
    const spec = {
      addresses: addresses.texts,
      namespaces: namespaces.length > 0 ? namespaces : undefined,
      namespaceSelector,
      default: isDefault || undefined,
      shareAddressesWith: sharingNamespaces.length > 0 ? sharingNamespaces : undefined,
      announce,
    };
    return {
      manifest: { apiVersion, kind: 'AddressPool', metadata: { name: pool.name }, spec },
      at: pool.at,
      notes: [
        ...pool.notes,
        ...addresses.notes,
        ...access.notes,
        ...notePoolOrder(access, poolAccesses),
        ...notes,
      ],
    };
  });
  const noPoolNotes = [...addressesWithoutPool.values()]
    .flat()
    .map(({ address, service: { object, namespace, name } }) =>
      behaviourChangeNote(
        object.at,
        `No pool has the address ${quote(address)} of Service ${namespace}/${name}. Add it to one.`,
      ),
    );
  const peers = convertPeers(configuration);
  return {
    objects: [...objects, ...peers.objects],
    notes: [
      ...configuration.notes,
      ...peers.notes,
      ...noteAdvertisements(configuration),
      ...noteInterfaces(advertised),
      ...noPoolNotes,
    ],
  };
}

function rejectDuplicates(pools: readonly MetalLbPool[]): void {
  for (const [name, [first, second]] of Map.groupBy(pools, (pool) => pool.name))
    if (first !== undefined && second !== undefined)
      throw sourceError(
        second.at,
        `the pool ${quote(name)} is already defined at ${formatLocation(first.at)}`,
      );
}

function noteAdvertisements({ pools, advertisements }: MetalLbConfiguration): readonly Note[] {
  const names = new Set(pools.map(({ name }) => name));
  const notes = advertisements.flatMap((advertisement) => {
    const missing = advertisement.pools
      .filter(({ name }) => !names.has(name))
      .map(({ name, at }) =>
        notImportedNote(at, `The pool ${quote(name)} is not in this file. Import them together.`),
      );
    const isUnused = missing.length === 0 && !pools.some((pool) => isAdvertisedBy(pool, advertisement));
    const unused = isUnused
      ? [notImportedNote(advertisement.at, 'This advertisement selects no pool of this file.')]
      : [];
    return [...missing, ...unused, ...advertisement.notes];
  });
  const l2 = advertisements.find(({ protocol }) => protocol === 'layer2');
  const spread = 'One director holds all VIPs. Set announce.l2.spread to spread them, as MetalLB does.';
  return l2 === undefined ? notes : [...notes, infoNote(l2.at, spread)];
}

/** An address that a Service has now. */
interface AddressUse {
  readonly address: string;
  readonly service: MetalLbService;
}

function addressUsesOf(service: MetalLbService): readonly AddressUse[] {
  return service.addresses.map((address) => ({ address, service }));
}

/** Removes the addresses of these ranges from the map, and returns the uses of each. */
function takeAddressUses(
  uses: Map<string, AddressUse[]>,
  ranges: readonly IpRange[],
): readonly AddressUse[][] {
  const taken = [...uses].filter(([address]) => {
    const ip = tryParseIpAddress(address);
    return ip !== undefined && ranges.some((range) => isInIpRange(ip, range));
  });
  for (const [address] of taken) uses.delete(address);
  return taken.map(([, addressUses]) => addressUses);
}

/**
 * Returns the namespaces whose Services share an address. MetalLB lets any namespaces do that. Our pool must list them
 * in `shareAddressesWith`, or only one would keep the address.
 */
function namespacesThatShare(usesByAddress: readonly AddressUse[][]): readonly string[] {
  const shared = usesByAddress
    .map((uses) => [...new Set(uses.map(({ service }) => service.namespace))])
    .filter((namespaces) => namespaces.length > 1);
  return [...new Set(shared.flat())].toSorted();
}
