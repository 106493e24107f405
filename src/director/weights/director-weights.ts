import type { Caches, Problem } from '#base';
import { followsLoadWithoutCluster, type DesiredState } from '#plan';
import type { WeightsExplanation } from '#weight-pools';
import type { WeightLoop, WeightLoopOptions } from './weight-loop.ts';

/** The load-based weights of a standalone director. Their code is loaded when the first VirtualService needs it. */
export class DirectorWeights {
  readonly #options: WeightLoopOptions;
  #loop: WeightLoop | undefined;
  #lastVirtualServices: DesiredState['accepted']['virtualServices'] | undefined;

  constructor(options: WeightLoopOptions) {
    this.#options = options;
  }

  /** Returns the declared state with computed weights. It is the same object if no VirtualService has any. */
  async apply(declared: DesiredState, caches?: Caches): Promise<DesiredState> {
    const { virtualServices } = declared.accepted;
    if (this.#loop === undefined && virtualServices !== this.#lastVirtualServices) {
      this.#lastVirtualServices = virtualServices;
      if (virtualServices.some(({ spec }) => followsLoadWithoutCluster(spec))) await this.#importWeightLoop();
    }
    return this.#loop?.apply(declared, caches) ?? declared;
  }

  /**
   * Explains the weights of a VirtualService.
   * @param key its `namespace/name`
   * @returns undefined if the configured weights apply
   */
  explain(key: string): WeightsExplanation | undefined {
    return this.#loop?.explain(key);
  }

  /** What is wrong with the sources of the weights that are computed here, by `namespace/name`. */
  get faults(): ReadonlyMap<string, Problem> {
    return this.#loop?.faults ?? new Map();
  }

  close(): void {
    this.#loop?.close();
  }

  async #importWeightLoop(): Promise<void> {
    try {
      const code = await import('./weight-loop.ts');
      this.#loop = new code.WeightLoop(this.#options);
    } catch (error) {
      // An upgrade may have replaced the files of the running program.
      this.#options.logger.error('weights cannot follow the load until the director is restarted', { error });
    }
  }
}
