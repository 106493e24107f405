import type { ObjectProblem, Rejection } from './types.ts';

/** Collects the errors and warnings of one computation. */
export class RejectionList {
  readonly #list: Rejection[] = [];

  /** Records an error: the object, or the named endpoint, is not served. */
  reject(rejection: ObjectProblem): void {
    this.#list.push({ ...rejection, severity: 'error' });
  }

  /** Records a warning: the object is served, but the user should know about a problem. */
  warn(rejection: ObjectProblem): void {
    this.#list.push({ ...rejection, severity: 'warning' });
  }

  get list(): readonly Rejection[] {
    return this.#list;
  }
}
