import {
  readVirtualServiceStatus,
  requestedAddresses,
  requestedNetworks,
  type RealServerSpec,
  type VirtualServiceResource,
} from '#api';
import { ipFamily, isJsonSubset, isEqualJson, memoize, tryParseCidr, type IpFamily } from '#base';
import type { VirtualPortFields } from './join-slice-ports.ts';

/** What a VirtualService requires of its endpoints. */
interface EndpointRequirements {
  readonly families: ReadonlySet<IpFamily>;
  readonly ports: readonly VirtualPortFields[];
  readonly hasServingEndpoints: boolean;
}

/**
 * Reads from a VirtualService what it requires of its endpoints. It is memoised, because resources are never changed in
 * place, and parsing their status takes time.
 */
const requirementsOf = memoize((virtualService: VirtualServiceResource): EndpointRequirements => {
  // The addresses and ports in the status count, because directors serve those. Before there are any, the requested
  // ones are the best guess.
  const { conditions: _unused, ...status } = virtualService.status ?? {};
  const { addresses, ports, counts, intercept } = readVirtualServiceStatus({ status });
  const families =
    addresses.length > 0
      ? addresses.map(({ ip }) => ipFamily(ip))
      : requestedAddresses(virtualService.spec).map(({ family }) => family);
  const networks =
    intercept?.networks.flatMap(({ network }) => tryParseCidr(network) ?? []) ??
    requestedNetworks(virtualService.spec).map(({ network }) => network);
  return {
    families: new Set([...families, ...networks.map(({ address }) => ipFamily(address))]),
    ports: ports.length > 0 ? ports : virtualService.spec.ports,
    hasServingEndpoints: (counts?.serving ?? 0) > 0,
  };
});

/**
 * Whether two versions of a VirtualService need the same endpoints. Only the relevant parts of the status are compared,
 * because the rest changes with every endpoint.
 */
export function needsSameEndpoints(before: VirtualServiceResource, after: VirtualServiceResource): boolean {
  const [last, next] = [requirementsOf(before), requirementsOf(after)];
  return (
    isEqualJson(before.spec, after.spec) &&
    last.families.size === next.families.size &&
    [...last.families].every((family) => next.families.has(family)) &&
    isEqualJson(last.ports, next.ports)
  );
}

/** The virtual ports that a RealServer serves. Undefined: not known, since the VirtualService does not exist yet. */
export function effectivePorts(
  virtualService: VirtualServiceResource | undefined,
  { virtualServiceRef }: Pick<RealServerSpec, 'virtualServiceRef'>,
): readonly VirtualPortFields[] | undefined {
  if (virtualService === undefined) return undefined;
  const { ports } = requirementsOf(virtualService);
  const portName = virtualServiceRef?.port;
  return portName === undefined ? ports : ports.filter(({ name }) => name === portName);
}

/** Address families that the endpoints need. Undefined: not known, since the VirtualService does not exist yet. */
export function neededFamilies(
  virtualService: VirtualServiceResource | undefined,
): ReadonlySet<IpFamily> | undefined {
  return virtualService === undefined ? undefined : requirementsOf(virtualService).families;
}

/** Whether an endpoint of any of its RealServers gets new connections. */
export function hasServingEndpoints(virtualService: VirtualServiceResource): boolean {
  return requirementsOf(virtualService).hasServingEndpoints;
}

/** Whether it is not ready because all its servers fail their health checks. This parses no status, to be quick. */
export function areAllServersDown({ status }: VirtualServiceResource): boolean {
  const conditions: unknown = status?.['conditions'];
  return (
    Array.isArray(conditions) &&
    conditions.some((condition) => isJsonSubset({ type: 'Ready', reason: 'NoneUp' }, condition))
  );
}
