/**
 * Asserts an invariant. A bug terminates the process with a reason; external failures are LvsErrors and are handled.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(`bug in lvs-operator: ${message}`);
}

/** Ends an exhaustive switch: the compiler proves it unreachable, and at run time it reports the unexpected value. */
export function unreachable(value: never): never {
  throw new Error(`bug in lvs-operator: unexpected value ${JSON.stringify(value)}`);
}
