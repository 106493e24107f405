/** A long computation that yields wherever its caller may let other work run. */
export type PausableWork<Result> = Generator<void, Result, void>;

/** Runs the computation to its end, without letting other work run in between. */
export function runToCompletion<Result>(work: PausableWork<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
