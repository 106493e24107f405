/** Finds the VirtualServices for which the kernel has no server, whatever the cause. */
import { formatObjectRef } from '#api';
import { keepIfEqual, type Caches } from '#base';
import type { IpvsTable, ObservedVirtualService } from '#ipvs/pure';
import type { DesiredState, DesiredVirtualService } from '#plan';

/**
 * Why a VirtualService has no server in the kernel. `NoServers` means that the plan has none either, as for a workload
 * that is scaled to zero. `Unused` means that the plan has servers, but none of them gets clients.
 */
export type EmptyReason = 'NoServers' | 'Unused';

/** Whether one IPVS service has a server that gets clients, and the VirtualService that owns it. */
interface PortState {
  readonly owner: string;
  readonly state: EmptyReason | 'Served';
}

/**
 * @returns the reason for each empty VirtualService, by `formatObjectRef`, in a map that keeps its identity while
 * unchanged
 */
export function findEmptyServices(
  { services }: DesiredState,
  table: IpvsTable,
  caches: Caches,
): ReadonlyMap<string, EmptyReason> {
  return caches.map(findEmptyReason, caches.group(ownerOf, caches.join(computePortState, [services, table])));
}

function computePortState(
  service: DesiredVirtualService | undefined,
  observed: ObservedVirtualService | undefined,
  _inputs: object,
  last: PortState | undefined,
): PortState | undefined {
  if (service === undefined || service.isForProbes) return undefined;
  // An entry with `refuses` is no server: the director itself rejects its clients.
  const isServed = [...service.realServers].some(
    ([key, { isSorry, refuses }]) =>
      !isSorry && !refuses && (observed?.realServers.get(key)?.config.weight ?? 0) > 0,
  );
  // With `omitsPeers`, working servers were left out because they are other directors.
  const state = isServed
    ? 'Served'
    : service.realServers.size > 0 || service.omitsPeers
      ? 'Unused'
      : 'NoServers';
  return keepIfEqual<PortState>(last, { owner: formatObjectRef(service.owner), state });
}

const ownerOf = ({ owner }: PortState) => owner;

function findEmptyReason(ports: readonly PortState[]): EmptyReason | undefined {
  const states = new Set(ports.map(({ state }) => state));
  return states.has('Served') ? undefined : states.has('Unused') ? 'Unused' : 'NoServers';
}
