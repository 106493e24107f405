/**
 * Learns how many connections one server completes per second at full CPU. Both inputs must belong to exactly the
 * same window: CPU use and connections of different windows would make the weights oscillate.
 */
export class CapacityLearner {
  #done = 0;
  #busy = 0;
  #seconds = 0;
  #samples = 0;
  #estimate: number | undefined;
  #learnt = 0;
  #lastDeviation = 0;
  #variation = usualVariation;

  get estimate(): number | undefined {
    return this.#estimate;
  }

  /** The noise of successive values: a moving average of the absolute log ratio of each value to the estimate. */
  get variation(): number {
    return this.#variation;
  }

  /**
   * @param work completions in the window, or connection seconds if connections are long-lived
   * @param utilisation the fraction of the server that was busy in the window
   * @param isReal whether that is a true fraction of the server, or only proportional to one
   */
  learn(
    work: number,
    utilisation: number,
    window: { readonly seconds: number; readonly isReal: boolean },
  ): void {
    this.#done += work;
    this.#busy += utilisation * window.seconds;
    this.#seconds += window.seconds;
    this.#samples++;
    if (this.#done < enoughWork && this.#samples < mostSamples) return;
    // The CPU use of an idle server does not come from requests.
    const isBusy = this.#busy > 0 && (!window.isReal || this.#busy / this.#seconds >= leastUtilisation);
    if (this.#done >= leastWork && isBusy) this.#take(this.#done / this.#busy);
    this.#done = this.#busy = this.#seconds = this.#samples = 0;
  }

  /** The unit of the work or the server has changed, so the estimate is no longer valid. */
  reset(): void {
    this.#estimate = undefined;
    this.#variation = usualVariation;
    this.#done = this.#busy = this.#seconds = this.#samples = this.#learnt = this.#lastDeviation = 0;
  }

  #take(found: number): void {
    const old = this.#estimate;
    if (old !== undefined) this.#variation += slowGain * (Math.abs(Math.log(found / old)) - this.#variation);
    this.#learnt++;
    if (old === undefined) this.#estimate = found;
    else if (this.#learnt <= runningMean) this.#estimate = old + (found - old) / this.#learnt;
    else {
      const deviation = found / old - 1;
      const isMoved = deviation * this.#lastDeviation > 0 && Math.abs(deviation) > clearDeviation;
      const isClear = isMoved && Math.abs(this.#lastDeviation) > clearDeviation;
      const byWork = this.#done / (this.#done + gainHalfWork);
      // Few completions are enough to see that a server is many times slower.
      const beyond = Math.max(0, Math.abs(Math.log(found / old)) - manyTimes);
      const byDifference = beyond / (beyond + gainHalfDifference);
      const gain = isClear ? fastGain * Math.max(byWork, byDifference) : slowGain * byWork;
      this.#estimate = old + gain * (found - old);
      this.#lastDeviation = deviation;
    }
  }
}

/** Fewer completions than this are noise; they are added to those of the next window. */
const enoughWork = 20;
const mostSamples = 8;
const leastWork = 5;
const leastUtilisation = 0.02;
/** The estimate is the plain mean of this many values; after that, old values decay. */
const runningMean = 4;
const slowGain = 0.2;
/** The gain when two values in a row show the same change (a noisy neighbour, a throttled CPU, a new version). */
const fastGain = 0.7;
const clearDeviation = 0.25;
/** With few requests, successive values differ by a tenth to a fifth. */
const usualVariation = 0.2;
/** The number of completions at which the gain is half of its maximum. */
const gainHalfWork = 100;
const manyTimes = Math.log(3);
const gainHalfDifference = 0.5;
