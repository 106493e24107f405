import type { WantedAddresses } from '#plan';
import type { ClusterView } from '../stores/cluster-view.ts';
import { storedStatus } from './stored-status.ts';

/**
 * Finds the VirtualServices that have been accepted with their present sharing keys. A sharing key (`sharedAs`) lets
 * several VirtualServices ask for the same VIP. VirtualAddress objects do not record the key, so the `Accepted`
 * condition is the proof. An edit of other fields makes that condition outdated, so a service also counts if its
 * requests are the same as in `last`, the result of the last decision.
 * @returns the address requests of each such service, as text
 */
export function findSharingMembers(
  { virtualServices }: ClusterView,
  last: WantedAddresses['sharingMembers'] = {},
): WantedAddresses['sharingMembers'] {
  const members: Record<string, string> = {};
  for (const { entry, withoutStatus } of virtualServices) {
    const { addresses } = withoutStatus.spec;
    if (addresses?.some(({ sharedAs }) => sharedAs !== undefined) !== true) continue;
    const requests = JSON.stringify([entry.uid, addresses]);
    const accepted = storedStatus(entry.object).status.conditions.find(({ type }) => type === 'Accepted');
    const isAccepted =
      accepted?.status === 'True' && accepted.observedGeneration === entry.object.metadata.generation;
    if (isAccepted || last[entry.key] === requests) members[entry.key] = requests;
  }
  return members;
}
