import type { ObjectKey } from '#base';
import type { KubeError } from '#kube';

/**
 * Remembers why the API server rejected a write: a quota, an admission policy, a webhook or a missing permission. The
 * status of the object that needs the write reports it.
 */
export class RejectedWrites {
  readonly #messages = new Map<ObjectKey, string>();
  readonly #onChange: (key: ObjectKey) => void;

  /** @param onChange called when the rejection for a key appears, changes or clears */
  constructor(onChange: (key: ObjectKey) => void) {
    this.#onChange = onChange;
  }

  /** @returns the API server's response, or undefined if the last write was accepted */
  get(key: ObjectKey): string | undefined {
    return this.#messages.get(key);
  }

  /** @param error undefined if the write was accepted or is no longer needed */
  recordOutcome(key: ObjectKey, error: KubeError | undefined): void {
    const before = this.#messages.get(key);
    if (error === undefined) this.#messages.delete(key);
    // `answer` is the API server's message, without the request.
    else this.#messages.set(key, error.answer);
    if (before !== this.#messages.get(key)) this.#onChange(key);
  }
}
