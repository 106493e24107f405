import { apiVersion } from '#api';
import { objectKey, type IpAddress } from '#base';
import type { EventRecorder } from '#kube';
import { addAddressConflicts } from '../addresses/addresses-in-use.ts';
import type { Assignment } from '../addresses/assignment.ts';
import { storedStatus } from '../addresses/stored-status.ts';
import type { Decisions } from '../decide.ts';
import type { ClusterView } from '../stores/cluster-view.ts';

/**
 * Records an event for each VirtualService that changes addresses, before the new ones are written. The first
 * assignment is reported through the `AddressAssigned` condition instead.
 * @param last undefined on a leader's first decision, which is compared with the stored statuses
 */
export function recordAddressChanges(
  recorder: Pick<EventRecorder, 'record'>,
  view: Pick<ClusterView, 'virtualServices' | 'virtualAddresses' | 'directors' | 'facts'>,
  { last, next }: { readonly last: Decisions | undefined; readonly next: Decisions },
): void {
  // These are addresses that another host on the network uses, so that no director can serve them.
  const { unservableAddresses: unservable = [] } = addAddressConflicts(view.facts, view.directors);
  for (const { entry } of view.virtualServices) {
    const { key, uid, object } = entry;
    const after = next.virtualServices.get(key);
    const before = last === undefined ? storedDecision(object, uid) : last.virtualServices.get(key);
    if (before?.uid !== after?.uid || before?.assignment === after?.assignment) continue;
    // A status that a user has written may list any address, so it is checked against the VirtualAddress objects.
    const previousIps = listAddresses(before?.assignment).filter(
      (ip) =>
        last !== undefined ||
        view.virtualAddresses.get(ip)?.holders.some((holder) => objectKey(holder) === key) === true,
    );
    const nextIps = listAddresses(after?.assignment);
    const lost = previousIps.filter((ip) => !nextIps.includes(ip));
    const gained = nextIps.filter((ip) => !previousIps.includes(ip));
    if (previousIps.length === 0 || lost.length + gained.length === 0) continue;
    const isLostToAnotherHost =
      before?.generation === after?.generation && lost.some((ip) => unservable.includes(ip));
    const { name, namespace } = object.metadata;
    const reason = isLostToAnotherHost
      ? 'Another host of the network has an address that the AddressPool chose, and no client was served there yet'
      : 'The spec requests other addresses';
    const effects = [
      ...(lost.length === 0 ? [] : [`releases ${lost.join(', ')}`]),
      ...(gained.length === 0 ? [] : [`gets ${gained.join(', ')}`]),
    ];
    recorder.record({
      regarding: { apiVersion, kind: object.kind, name, namespace, uid },
      type: 'Normal',
      reason: 'AddressChange',
      action: 'Assign',
      note: `${reason}, so the VirtualService ${effects.join(' and ')}.`,
    });
  }
}

function storedDecision(object: Parameters<typeof storedStatus>[0], uid: string) {
  const { status, assignment } = storedStatus(object);
  return { uid, generation: status.observedGeneration, assignment };
}

function listAddresses(assignment: Assignment | undefined): readonly IpAddress[] {
  return assignment === undefined ? [] : assignment.addresses.map(({ ip }) => ip);
}
