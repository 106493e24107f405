/** Runs writes one at a time, in the order of the calls. A write that need not wait begins within the call. */
export class WriteQueue {
  /** Never rejects. Undefined while nothing runs. */
  #lastWrite: Promise<void> | undefined;
  #lastError: unknown;

  get isBusy(): boolean {
    return this.#lastWrite !== undefined;
  }

  run(write: () => Promise<void>): Promise<void> {
    const result = this.#lastWrite?.then(write) ?? write();
    const end = (error?: unknown): void => {
      this.#lastError = error;
      if (this.#lastWrite === last) this.#lastWrite = undefined;
    };
    const last = result.then(() => end(), end);
    this.#lastWrite = last;
    return result;
  }

  /**
   * Starts a repair without waiting for it. The caller repeats the call while the repair is needed. It is skipped during
   * another write, because it was computed without that one and would undo it.
   * @throws the error of the last write
   */
  repair(write: () => Promise<void>): void {
    if (!this.isBusy) void this.run(write);
    if (this.#lastError !== undefined) throw this.#lastError;
  }
}
