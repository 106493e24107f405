import { isLvsError, type LvsError } from './errors.ts';

/** @returns the result of `work`, or the LvsError that it threw */
export function attempt<Result>(work: () => Result): Result | LvsError {
  try {
    return work();
  } catch (error) {
    if (!isLvsError(error)) throw error;
    return error;
  }
}

/** @returns the result of `work`, or undefined if it throws anything */
export function orUndefined<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
