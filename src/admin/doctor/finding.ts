import { isLvsError } from '#base';

/** The result of a check. An error stops a director or a configured service; a warning may matter later. */
export type CheckOutcome =
  | { readonly status: 'ok'; readonly message: string }
  | { readonly status: 'error' | 'warning' | 'skipped'; readonly message: string; readonly remedy: string };

export type CheckResult = { readonly check: string } & CheckOutcome;

export function ok(message: string): CheckOutcome {
  return { status: 'ok', message };
}

export function error(message: string, remedy: string): CheckOutcome {
  return { status: 'error', message, remedy };
}

export function warning(message: string, remedy: string): CheckOutcome {
  return { status: 'warning', message, remedy };
}

export function skipped(message: string, remedy = 'Run this command as root.'): CheckOutcome {
  return { status: 'skipped', message, remedy };
}

/** Turns an error of the director's own code into an outcome. @throws any other error, which is a bug */
export function outcomeOfError(
  thrown: unknown,
  remedy = 'Correct that, and run this command again.',
): CheckOutcome {
  if (!isLvsError(thrown)) throw thrown;
  return error(thrown.message, thrown.hint ?? remedy);
}

/** Runs a check, and turns an LvsError into an outcome, so that a check that fails does not stop the others. */
export function runCheck(check: () => CheckOutcome | readonly CheckOutcome[]): readonly CheckOutcome[] {
  try {
    return [check()].flat();
  } catch (thrown) {
    return [outcomeOfError(thrown)];
  }
}
