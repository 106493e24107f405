/**
 * Learns how many connections one server completes per second at full CPU. Both inputs must belong to exactly the
 * same window: CPU use and connections of different windows would make the weights oscillate.
 */
export class CapacityLearner {
  #work = 0;
  #busySeconds = 0;
  #seconds = 0;
  #samples = 0;
  #estimate: number | undefined;
  #valueCount = 0;
  #lastDeviation = 0;
  #variation = usualVariation;

  /** The learnt capacity: the work, usually connections, that the server completes per second at full CPU. */
  get estimate(): number | undefined {
    return this.#estimate;
  }

  /** The noise of successive values: a moving average of the absolute log ratio of each value to the estimate. */
  get variation(): number {
    return this.#variation;
  }

  /**
   * Adds one window of a metric.
   * @param work the connections completed in the window, or connection seconds if connections are long-lived
   * @param utilisation the fraction of the server that was busy in the window
   * @param window.isTrueFraction whether `utilisation` is a true fraction of the server, or only proportional to one
   */
  learn(
    work: number,
    utilisation: number,
    window: { readonly seconds: number; readonly isTrueFraction: boolean },
  ): void {
    this.#work += work;
    this.#busySeconds += utilisation * window.seconds;
    this.#seconds += window.seconds;
    this.#samples++;
    if (this.#work < enoughWork && this.#samples < maxSamples) return;
    // The CPU use of an idle server does not come from requests.
    const isBusy =
      this.#busySeconds > 0 &&
      (!window.isTrueFraction || this.#busySeconds / this.#seconds >= minUtilisation);
    if (this.#work >= minWork && isBusy) this.#updateEstimate(this.#work / this.#busySeconds);
    this.#work = this.#busySeconds = this.#seconds = this.#samples = 0;
  }

  /** The unit of the work or the server has changed, so the estimate is no longer valid. */
  reset(): void {
    this.#estimate = undefined;
    this.#variation = usualVariation;
    this.#work =
      this.#busySeconds =
      this.#seconds =
      this.#samples =
      this.#valueCount =
      this.#lastDeviation =
        0;
  }

  /** Moves the estimate towards a measured value. The gain is the fraction of the difference that it moves. */
  #updateEstimate(measured: number): void {
    const old = this.#estimate;
    if (old !== undefined)
      this.#variation += slowGain * (Math.abs(Math.log(measured / old)) - this.#variation);
    this.#valueCount++;
    if (old === undefined) this.#estimate = measured;
    else if (this.#valueCount <= plainMeanCount) this.#estimate = old + (measured - old) / this.#valueCount;
    else {
      const deviation = measured / old - 1;
      const isSameDirection = deviation * this.#lastDeviation > 0 && Math.abs(deviation) > clearDeviation;
      const isClearChange = isSameDirection && Math.abs(this.#lastDeviation) > clearDeviation;
      const gainByWork = this.#work / (this.#work + gainHalfWork);
      // Few completions are enough to see that a server is many times slower.
      const excessLogRatio = Math.max(0, Math.abs(Math.log(measured / old)) - largeLogRatio);
      const gainByDifference = excessLogRatio / (excessLogRatio + gainHalfDifference);
      const gain = isClearChange ? fastGain * Math.max(gainByWork, gainByDifference) : slowGain * gainByWork;
      this.#estimate = old + gain * (measured - old);
      this.#lastDeviation = deviation;
    }
  }
}

/** Fewer completions than this are noise; they are added to those of the next window. */
const enoughWork = 20;
/** After this many windows, the collected work is evaluated even if it is less than `enoughWork`. */
const maxSamples = 8;
const minWork = 5;
const minUtilisation = 0.02;
/** The estimate is the plain mean of this many values; after that, old values decay. */
const plainMeanCount = 4;
/** The usual gain: the largest fraction of the difference by which the estimate moves towards a measured value. */
const slowGain = 0.2;
/** The gain when two values in a row show the same change (a noisy neighbour, a throttled CPU, a new version). */
const fastGain = 0.7;
/** A measured value that differs from the estimate by more than this fraction shows a change, and not just noise. */
const clearDeviation = 0.25;
/** With few requests, successive values differ by a tenth to a fifth. */
const usualVariation = 0.2;
/** The number of completions at which the gain is half of its maximum. */
const gainHalfWork = 100;
/** Beyond this log ratio between a measured value and the estimate, even a few completions give a high gain. */
const largeLogRatio = Math.log(3);
/** The log ratio beyond `largeLogRatio` at which the gain is half of its maximum. */
const gainHalfDifference = 0.5;
