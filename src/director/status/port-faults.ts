/** A fault of some IPVS services, which is reported for the VirtualService that owns them. */
import { formatObjectRef, type ObjectRef } from '#api';
import { formatErrorForUser, memoize, type Problem } from '#base';
import { formatVirtualServiceKey } from '#ipvs/pure';
import type { DesiredState } from '#plan';
import { noEvidence } from '../evidence/evidence.ts';
import { getsClients } from '../evidence/service-index.ts';
import { canServeDespite } from '../health/describe-degradation.ts';
import type { ChangeFailure } from '../host/apply.ts';
import { summarizeHealth, type ReconcileResult } from './status-parts.ts';

interface PortFault extends Problem {
  readonly owner: ObjectRef;
}

const maxNamedPorts = 8;

/**
 * Finds the VirtualServices on which some ports fail as a whole and others do not. The result is keyed by
 * `formatObjectRef`.
 */
export const findDownPorts = memoize((reconcile: ReconcileResult): ReadonlyMap<string, PortFault> => {
  const { desired, evidence = noEvidence } = reconcile;
  const { services, failing } = summarizeHealth(reconcile);
  const failed = [
    ...services.filter(({ fault: reason }) => !canServeDespite(reason)),
    ...evidence.servers.filter(({ isOutage }) => isOutage),
  ];
  const down = new Set(failed.map(({ service }) => service));
  const faults = new Map<string, PortFault>();
  if (down.size === 0) return faults;
  // A port whose servers wait for their first probe (`NotAskedYet`) has not failed, and a deployment should wait for
  // it.
  const starting = new Set(
    failing.flatMap(({ service, reason }) => (reason === 'NotAskedYet' ? service : [])),
  );
  for (const { service, reason } of failing) if (reason !== 'NotAskedYet') starting.delete(service);
  const names = new Set([...down].map((key) => desired.services.get(key)?.owner.name));
  // `isForProbes` marks an IPVS service that carries only the director's own health checks.
  const siblings = [...desired.services].filter(
    ([, service]) => names.has(service.owner.name) && service.isForProbes !== true,
  );
  for (const [object, ipvsServices] of Map.groupBy(siblings, ([, { owner }]) => formatObjectRef(owner))) {
    const downKeys = ipvsServices.flatMap(([key]) => (down.has(key) ? key : []));
    const [, workingService] =
      ipvsServices.find(
        ([key, { realServers }]) => !down.has(key) && [...realServers.values()].some(getsClients),
      ) ?? [];
    if (workingService === undefined || downKeys.length === 0 || downKeys.some((key) => starting.has(key)))
      continue;
    const list =
      downKeys.toSorted().slice(0, maxNamedPorts).join(', ') +
      (downKeys.length > maxNamedPorts ? ' and others' : '');
    const message = `Too few real servers work for ${list}. Another port or address is not affected.`;
    faults.set(object, { owner: workingService.owner, reason: 'PortDown', message });
  }
  return faults;
});

/**
 * Lists the changes of real servers that the kernel has rejected. `isClosed` means that the port has no server with a
 * weight in the kernel.
 */
export function listFailedServerChanges({
  failures,
  desired,
  host,
}: ReconcileResult): readonly (PortFault & { readonly isClosed: boolean })[] {
  return [...failures.values()].flatMap(({ change, error }) => {
    if (change.type !== 'ipvs' || change.owner?.kind === 'VirtualService') return [];
    const key = formatVirtualServiceKey(change.operation.service);
    const service = desired.services.get(key);
    if (service === undefined || service.isForProbes === true) return [];
    const isClosed = [...(host.table.get(key)?.realServers.values() ?? [])].every(
      ({ config }) => config.weight === 0,
    );
    return { owner: service.owner, reason: error.code, message: formatErrorForUser(error), isClosed };
  });
}

/** The objects with services on a virtual address that could not be added to its interface. */
export function ownersOfUnboundVip({ change }: ChangeFailure, desired: DesiredState): readonly ObjectRef[] {
  if (change.type !== 'bindVip') return [];
  const owners = new Map<string, ObjectRef>();
  const { vip } = change.binding;
  const marks = new Set(
    Object.values(desired.allocations.marks).flatMap((mark) => (mark.vip === vip ? [mark.mark] : [])),
  );
  for (const { key, owner } of desired.services.values()) {
    if (key.kind === 'address' ? key.vip === vip : marks.has(key.mark))
      owners.set(formatObjectRef(owner), owner);
  }
  return [...owners.values()];
}
