/** Finds the VirtualServices for which the kernel has no server, whatever the cause. */
import { formatObjectRef } from '#api';
import { keepIfEqual, type Caches } from '#base';
import type { IpvsTable, ObservedVirtualService } from '#ipvs/pure';
import type { DesiredState, DesiredVirtualService } from '#plan';

/** `NoServers` means that the plan has no server either, as for a workload that is scaled to zero. */
export type Emptiness = 'NoServers' | 'Unused';

interface Filling {
  readonly owner: string;
  readonly state: Emptiness | 'Served';
}

/** @returns them by `formatObjectRef`, in a map that keeps its identity while unchanged */
export function findEmptyServices(
  { services }: DesiredState,
  table: IpvsTable,
  caches: Caches,
): ReadonlyMap<string, Emptiness> {
  return caches.map(unlessServed, caches.group(ownerOf, caches.join(fillingOf, [services, table])));
}

function fillingOf(
  service: DesiredVirtualService | undefined,
  there: ObservedVirtualService | undefined,
  _inputs: object,
  last: Filling | undefined,
): Filling | undefined {
  if (service === undefined || service.isForProbes) return undefined;
  const isServed = [...service.realServers].some(
    ([key, { isSorry, refuses }]) =>
      !isSorry && !refuses && (there?.realServers.get(key)?.config.weight ?? 0) > 0,
  );
  const state = isServed
    ? 'Served'
    : service.realServers.size > 0 || service.omitsPeers
      ? 'Unused'
      : 'NoServers';
  return keepIfEqual<Filling>(last, { owner: formatObjectRef(service.owner), state });
}

const ownerOf = ({ owner }: Filling) => owner;

function unlessServed(ports: readonly Filling[]): Emptiness | undefined {
  const states = new Set(ports.map(({ state }) => state));
  return states.has('Served') ? undefined : states.has('Unused') ? 'Unused' : 'NoServers';
}
