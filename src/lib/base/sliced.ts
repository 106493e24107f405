/** A long computation that yields wherever its caller may let other work run. */
export type Sliced<Result> = Generator<void, Result, void>;

export function runAtOnce<Result>(work: Sliced<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
