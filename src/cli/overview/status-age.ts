import { readPidNamespace, type DirectorStatus } from '#director';
import { findDirectorOf } from '#restart';
import { errnoOf } from '#runtime';
import type { StatusAge } from '../format/format-host-details.ts';

/**
 * Finds out whether a director's status file is current. A running director confirms the file every `confirmSeconds`,
 * even if nothing has changed.
 * @param sinceMs the time since the director wrote or confirmed the status; negative after a clock step
 */
export function checkStatusAge(
  { pid, pidNamespace, confirmSeconds = 10 }: DirectorStatus,
  sinceMs: number,
  stateDirectory: string,
): StatusAge {
  const isSameNamespace = pidNamespace === undefined || pidNamespace === readPidNamespace();
  if (isSameNamespace && !isRunning(pid)) {
    const other = findDirectorOf(stateDirectory);
    return other === undefined ? { kind: 'ended' } : { kind: 'replaced', pid: other };
  }
  // The status is stale after three missed confirmations. This is tested even if the pid runs, because after a reboot
  // it may belong to another process.
  const isOld = Math.abs(sinceMs) > (5 + 3 * confirmSeconds) * 1000;
  return isOld ? { kind: 'old', sinceMs: Math.abs(sinceMs) } : { kind: 'current' };
}

/** Signal 0 only checks whether the process exists. A denial proves that too. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return ['EPERM', 'EACCES'].includes(errnoOf(error));
  }
}
