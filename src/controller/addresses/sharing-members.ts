import type { WantedAddresses } from '#plan';
import type { ClusterView } from '../stores/cluster-view.ts';
import { storedStatus } from './stored-status.ts';

/**
 * Finds the VirtualServices that have been accepted with their present sharing keys (`sharedAs`), by which several of
 * them ask for the same VIP. It returns their address requests as text. VirtualAddress objects do not record the key,
 * so the `Accepted` condition is the proof. After an edit of other fields that condition is outdated, so `last`, the
 * result of the last decision, counts too.
 */
export function findSharingMembers(
  { virtualServices }: ClusterView,
  last: WantedAddresses['sharingMembers'] = {},
): WantedAddresses['sharingMembers'] {
  const members: Record<string, string> = {};
  for (const { entry, specOnly } of virtualServices) {
    const { addresses } = specOnly.spec;
    if (addresses?.some(({ sharedAs }) => sharedAs !== undefined) !== true) continue;
    const requests = JSON.stringify([entry.uid, addresses]);
    const accepted = storedStatus(entry.object).status.conditions.find(({ type }) => type === 'Accepted');
    const isAccepted =
      accepted?.status === 'True' && accepted.observedGeneration === entry.object.metadata.generation;
    if (isAccepted || last[entry.key] === requests) members[entry.key] = requests;
  }
  return members;
}
