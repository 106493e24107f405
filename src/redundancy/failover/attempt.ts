import { isLvsError, type LvsError } from '#base';

/** @returns the result of `work`, or the LvsError that it threw */
export function attempt<Result>(work: () => Result): Result | LvsError {
  try {
    return work();
  } catch (error) {
    if (!isLvsError(error)) throw error;
    return error;
  }
}
