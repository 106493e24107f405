/** Reads the monotonic clock that all threads share, in milliseconds. `performance` starts from zero in each thread. */
export function sharedNowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
