import type { Problem, Reason } from '#base';
import type { CelRule } from './cel.ts';

/** Where a value sits inside an object: `['spec', 'ports', 0, 'port']`. */
export type FieldPath = readonly (string | number)[];

/** A validation error that can be found from one object alone. */
export interface FieldProblem extends Problem {
  /** The offending field, which may also be a missing or an unknown one. */
  readonly path: FieldPath;
  /**
   * `message` without the field path at its beginning, such as `must be a list`. Undefined if it does not begin with
   * the path.
   */
  readonly complaint?: string;
  /** Set to `boolean` or `number` if the field has a string where it needs that type. */
  readonly expected?: string;
}

/** `spec.ports[0].port`; keys that are not plain words are quoted: `metadata.labels["a/b"]`. */
export function formatFieldPath(path: FieldPath): string {
  let text = '';
  for (const step of path) {
    if (typeof step === 'number') text += `[${step}]`;
    else if (/^[A-Za-z_][\w-]*$/.test(step)) text += text === '' ? step : `.${step}`;
    else text += `[${JSON.stringify(step)}]`;
  }
  return text;
}

/**
 * Formats the message of a problem with `field` in place of its path, for a user who knows the field by another name.
 */
export function formatProblemAt(
  field: string,
  { complaint: messageWithoutPath, message }: FieldProblem,
): string {
  return messageWithoutPath === undefined ? `${field}: ${message}` : `${field} ${messageWithoutPath}`;
}

/**
 * A rule about several fields of one object, which a structural schema cannot express. Rules are a table of named
 * entries, and not zod refinements, so that CRD generation can mirror each of them and one test table covers both.
 */
export interface ObjectRule<Spec> {
  /** The `reason` of its problems. */
  readonly name: Reason;
  /** What holds for every valid spec, in one sentence, for the documentation. */
  readonly guarantee: string;
  /** Returns an empty list if the rule holds. Paths are relative to the object, and messages do not repeat them. */
  readonly violations: (spec: Spec) => readonly FieldError[];
}

/** A rule of a kind that the Kubernetes API server stores, and validates with equivalent CEL. */
export interface ResourceRule<Spec> extends ObjectRule<Spec> {
  /** Empty if the list type (a set, or a map with keys) already enforces the rule. */
  readonly cel: readonly CelRule[];
  /** What only a director can detect, and why, in one sentence for the documentation. */
  readonly directorOnlyCheck?: string;
}

/** A `FieldProblem` without a reason. The caller supplies that, such as the name of a rule. */
export interface FieldError {
  readonly path: FieldPath;
  readonly message: string;
  /**
   * Set if an earlier release accepted objects with this violation. Such objects may still be stored in the API server,
   * so the violation is ignored when we read from there.
   */
  readonly isAllowedIfStored?: boolean;
}
