import { formatErrorForUser, type Problem } from '#base';
import { retryFailedSaves } from '#runtime';
import type { Host } from '../host/host.ts';
import type { Follower } from './follower.ts';

/**
 * Retries the state files whose write has failed, and reports them in the status. It also reports the host's failed
 * repairs, which are made outside the plan.
 */
export function createFailureFollower(host: Pick<Host, 'failedRepairs'>, stateDirectory: string): Follower {
  let writeFailures: readonly string[] = [];
  return {
    follow({ isDriftCheck }) {
      if (isDriftCheck) writeFailures = retryFailedSaves(stateDirectory);
      const problems = [
        ...writeFailures.map((message): Problem => ({ reason: 'WriteFailed', message })),
        ...host.failedRepairs.map((error): Problem => ({
          reason: 'RepairFailed',
          message: formatErrorForUser(error),
        })),
      ];
      return {
        problems: problems.map((problem) => ({
          ...problem,
          where: 'this host',
          object: undefined,
          severity: 'warning',
        })),
      };
    },
  };
}
