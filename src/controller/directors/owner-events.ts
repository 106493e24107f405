import { apiVersion, readDirectorStatus, type DirectorResource } from '#api';
import { directorType } from '#cluster';
import type { EventRecorder, ReadableStore } from '#kube';

/**
 * Reasons of a Director's condition `Owner`, which says whether it is the VRRP master. `Alone`: it has no backup.
 * `TwoOwners`: there is a second master.
 */
const reasonsWithEvent: ReadonlySet<string> = new Set(['Elected', 'Alone', 'TwoOwners', 'NoElection']);

/**
 * Records an event when a director becomes the VRRP master, when it has no backup, and when it cannot take part in the
 * election.
 * @returns a function that unsubscribes
 */
export function recordElectionEvents(
  directors: Pick<ReadableStore<DirectorResource>, 'subscribe'>,
  recorder: Pick<EventRecorder, 'record'>,
): () => void {
  return directors.subscribe((change) => {
    if (change.kind !== 'changed') return;
    const { before, after } = change;
    const owner = ownerCondition(after);
    const deservesEvent = owner !== undefined && reasonsWithEvent.has(owner.reason);
    if (!deservesEvent || owner.reason === ownerCondition(before)?.reason) return;
    const { name, uid = '' } = after.metadata;
    recorder.record({
      regarding: { apiVersion, kind: directorType.kind, name, uid },
      type: owner.reason === 'Elected' ? 'Normal' : 'Warning',
      reason: owner.reason,
      action: 'Elect',
      note: owner.message,
    });
  });
}

function ownerCondition(director: DirectorResource) {
  return readDirectorStatus(director).conditions.find(({ type }) => type === 'Owner');
}
