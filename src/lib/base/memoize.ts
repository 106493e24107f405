/** Caches for functions of immutable objects. A result lives as long as its subject, and keeps its identity. */

export function memoize<Subject extends object, Result extends object | string>(
  compute: (subject: Subject) => Result,
): (subject: Subject) => Result {
  const results = new WeakMap<Subject, Result>();
  return (subject) => {
    let result = results.get(subject);
    if (result === undefined) results.set(subject, (result = compute(subject)));
    return result;
  };
}

/** Like `memoize`, with a second argument. Each subject keeps only the result for its last input. */
export function memoizeWith<Subject extends object, Input, Result>(
  compute: (subject: Subject, input: Input) => Result,
  isSame: NoInfer<(a: Input, b: Input) => boolean> = Object.is,
): (subject: Subject, input: Input) => Result {
  const memos = new WeakMap<Subject, { readonly input: Input; readonly result: Result }>();
  return (subject, input) => {
    let memo = memos.get(subject);
    if (memo === undefined || !isSame(memo.input, input))
      memos.set(subject, (memo = { input, result: compute(subject, input) }));
    return memo.result;
  };
}
