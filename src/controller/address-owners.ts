import { maxAddresses } from '#api';
import { isEqualJson, objectKey, pause, tryParseIpAddress, type IpAddress, type Timers } from '#base';
import { gatewayControllerName, type GatewayRecord, type ServiceRecord } from '#cluster';
import type { StoreChange } from '#kube';
import { namedAddresses } from './gateways/gateway-addresses.ts';
import { gatewayVirtualServiceKey } from './gateways/object-names.ts';
import { readAnnotations, splitList } from './services/annotations.ts';
import { desiredAddresses, isOurService } from './services/service-objects.ts';
import type { AddressOwner, AddressOwners } from './stores/address-owner.ts';
import type { ControllerKinds } from './stores/controller-stores.ts';

type OwnerKinds = Pick<ControllerKinds, 'services' | 'gateways' | 'gatewayClasses'>;

/**
 * Reads from the stores which addresses Services and Gateways have and ask for. They are called address owners, because
 * each gets its addresses through a VirtualService that it owns.
 */
export function addressOwnersOf(
  { services, gateways, gatewayClasses }: OwnerKinds,
  servesWithoutClass: boolean,
): AddressOwners {
  const ofService = (service: ServiceRecord): AddressOwner =>
    serviceOwner(service, isOurService(service, servesWithoutClass));
  const ofGateway = (gateway: GatewayRecord): AddressOwner =>
    gatewayOwner(
      gateway,
      gatewayClasses.store.get(gateway.className)?.controllerName === gatewayControllerName,
    );
  const ofGateways = () =>
    [...gateways.store.values()].filter(({ isDeleting }) => !isDeleting).map(ofGateway);
  return {
    list: () => [
      ...[...services.store.values()].filter(({ isDeleting }) => !isDeleting).map(ofService),
      ...ofGateways(),
    ],
    follow: (onChange) => {
      const listen =
        <T extends { readonly isDeleting: boolean }>(read: (object: T) => AddressOwner) =>
        (change: StoreChange<T>): void => {
          if (change.kind === 'listed' || change.kind === 'malformed') return;
          if (change.kind === 'removed') return onChange(read(change.before).key, undefined);
          const owner = read(change.after);
          const { isDeleting } = change.after;
          const isSame =
            change.kind === 'changed' &&
            change.before.isDeleting === isDeleting &&
            isEqualJson(read(change.before), owner);
          if (!isSame) onChange(owner.key, isDeleting ? undefined : owner);
        };
      const unsubscribe = [
        services.store.subscribe(listen(ofService)),
        gateways.store.subscribe(listen(ofGateway)),
        gatewayClasses.store.subscribe(({ kind }) => {
          if (kind === 'added' || kind === 'removed')
            for (const owner of ofGateways()) onChange(owner.key, owner);
        }),
      ];
      return () => unsubscribe.forEach((unsubscribeStore) => unsubscribeStore());
    },
  };
}

const pollMs = 20;

/** Resolves when the first list of Gateways has succeeded or failed. They are optional, so nothing else waits for it. */
export async function whenGatewaysListed(
  { gateways, gatewayClasses }: OwnerKinds,
  timers: Timers,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && [gateways, gatewayClasses].some(({ health }) => health.kind === 'starting'))
    await pause(timers, pollMs);
}

/**
 * Reduces a Service to what decides its addresses. `named` are those in its spec or in our annotation, `statusIps`
 * those in its status, and `recordedIps` those that the controller has recorded on it, which survive a backup.
 */
function serviceOwner(service: ServiceRecord, isServedByUs: boolean): AddressOwner {
  const { namespace, name, createdAt, isRestoredFromBackup, ports, ingress, accepted, hints } = service;
  const named = desiredAddresses(service);
  return {
    kind: 'Service',
    namespace,
    name,
    key: objectKey(service),
    createdAt,
    state: stateOf(isServedByUs, accepted?.status),
    isRestoredFromBackup,
    ports,
    requestedIps: parseAddresses(named),
    statusIps: parseAddresses(ingress.flatMap(({ ip }) => ip ?? [])),
    recordedIps: parseAddresses(hints.assignedAddresses),
    ...readForeignHints(service, named),
  };
}

function gatewayOwner(gateway: GatewayRecord, isServedByUs: boolean): AddressOwner {
  const { namespace, name, createdAt, isRestoredFromBackup, listeners, status } = gateway;
  return {
    kind: 'Gateway',
    namespace,
    name,
    key: gatewayVirtualServiceKey(gateway),
    createdAt,
    state: stateOf(isServedByUs, status.conditions.find(({ type }) => type === 'Accepted')?.status),
    isRestoredFromBackup,
    ports: listeners.map(({ protocol, port }) => ({ protocol: protocol === 'UDP' ? 'UDP' : 'TCP', port })),
    requestedIps: parseAddresses(namedAddresses(gateway)),
    statusIps: parseAddresses(status.addresses.map(({ value }) => value)),
    recordedIps: [],
    ...readForeignHints(gateway, namedAddresses(gateway)),
  };
}

/**
 * Reads the addresses, the pool and the sharing key that annotations of other load balancers ask for ("hints"). Each
 * hint counts only if our own annotation or the spec does not set the same thing.
 */
function readForeignHints(
  owner: ServiceRecord | GatewayRecord,
  named: readonly string[],
): Pick<AddressOwner, 'foreignAddressAnnotation' | 'foreignPoolAnnotation' | 'sharingKey'> {
  const { addresses, pool, sharingKey } = owner.hints;
  const annotations = readAnnotations(owner);
  return {
    foreignAddressAnnotation:
      addresses === undefined || named.length > 0
        ? undefined
        : { key: addresses.key, ips: parseAddresses(splitList(addresses.value) ?? []) },
    foreignPoolAnnotation: annotations['address-pool'] === undefined ? pool : undefined,
    sharingKey: annotations['shared-address'] ?? sharingKey?.value,
  };
}

/**
 * `foreign`: another load balancer serves it. `ours`: we serve it. `refused`: it is for us, but we have rejected it.
 */
function stateOf(isServedByUs: boolean, accepted: string | undefined): AddressOwner['state'] {
  if (!isServedByUs) return 'foreign';
  return accepted === 'False' ? 'refused' : 'ours';
}

/** Parses IP addresses. It skips host names, and 0.0.0.0 and ::, with which kube-vip asks for DHCP. */
function parseAddresses(texts: readonly string[]): readonly IpAddress[] {
  const ips = texts.flatMap((text) => tryParseIpAddress(text) ?? []);
  return [...new Set(ips)].filter((ip) => ip !== '0.0.0.0' && ip !== '::').slice(0, maxAddresses);
}
