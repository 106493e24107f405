import { isFaultCondition } from '#api';
import { error, ok, skipped, type CheckOutcome } from './finding.ts';
import { readRunningStatus } from './running-status.ts';
import type { CheckContext } from './check-context.ts';

/** Repeats what a running director has observed of the VRRP election, such as a split brain. */
export function checkElection({
  stateDirectory,
}: Pick<CheckContext, 'stateDirectory'>): readonly CheckOutcome[] {
  const { value: status, problem } = readRunningStatus(stateDirectory);
  if (problem !== undefined) return [skipped(`The state of the election is unknown: ${problem}`)];
  // The condition `Owner` reports the outcome of the election for this director.
  const owner = status?.conditions.find(({ type }) => type === 'Owner');
  if (owner === undefined) return [];
  if (!isFaultCondition(owner)) return [ok(owner.message)];
  const remedy = 'Correct that, and compare "lvs-operator status" on all directors.';
  return [error(`${owner.reason}: ${owner.message}`, remedy)];
}
