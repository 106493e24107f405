import { formatErrorForPeople, type Problem } from '#base';
import { retrySaving } from '#runtime';
import type { Host } from '../host/host.ts';
import type { Follower } from './follower.ts';

/** Repeats the writes that have failed beside the reconcile, and reports them with the repairs that have. */
export function followFailedActions(host: Pick<Host, 'failedRepairs'>, stateDirectory: string): Follower {
  let unsaved: readonly string[] = [];
  return {
    follow({ isDriftCheck }) {
      if (isDriftCheck) unsaved = retrySaving(stateDirectory);
      const problems = [
        ...unsaved.map((message): Problem => ({ reason: 'WriteFailed', message })),
        ...host.failedRepairs.map((error): Problem => ({
          reason: 'RepairFailed',
          message: formatErrorForPeople(error),
        })),
      ];
      return {
        problems: problems.map((one) => ({
          ...one,
          where: 'this host',
          object: undefined,
          severity: 'warning',
        })),
      };
    },
  };
}
