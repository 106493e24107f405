import { setTimeout as sleep } from 'node:timers/promises';
import type { IpvsOperation } from '#ipvs';
import type { Change } from '#plan';

/** The time for the kernel's worker to expire the entries of deleted servers. */
const expiryMs = 30;

/**
 * Deletes and adds the servers whose edit must end their entries, in two halves so that the others serve meanwhile. The
 * edits follow, and report what has failed.
 */
export async function endEntries(
  changes: readonly Change[],
  apply: (operations: readonly IpvsOperation[]) => Promise<unknown>,
): Promise<void> {
  const edits = changes.flatMap((change) =>
    change.type === 'ipvs' && change.endsEntries === true && change.operation.type === 'editRealServer'
      ? change.operation
      : [],
  );
  for (const half of Map.groupBy(edits, (_, index) => index % 2).values()) {
    await apply(half.map(({ service, realServer }) => ({ type: 'deleteRealServer', service, realServer })));
    await sleep(expiryMs);
    await apply(half.map((edit) => ({ ...edit, type: 'addRealServer' })));
  }
}
