import { Caches, cacheSlot, runToCompletion, type PausableWork } from '#base';
import type { DesiredState, DesiredStateInput, PlanInput } from '../types.ts';
import { keyResources } from './keyed-resources.ts';
import { keepLastAccepted } from './last-accepted.ts';
import { planVersions } from './plan-versions.ts';

/**
 * Computes the desired state of the kernel from the user's objects. Never throws because of an object: the result lists
 * the rejections, and one invalid object does not affect the others. The same input gives the same result, in any order
 * of the resources.
 */
export function computeDesiredState(input: DesiredStateInput, caches = new Caches()): DesiredState {
  const lastAccepted = input.lastAccepted && keyResources(input.lastAccepted, new Caches());
  return runToCompletion(planServices({ ...input, ...keyResources(input, caches), lastAccepted }, caches));
}

const lastState = cacheSlot<DesiredState>();

/**
 * `computeDesiredState` for objects by key. With the caches of the last call, it plans only the VirtualServices that a
 * change touches. Unchanged parts of the result keep their identity, and new ones come last. It is a generator, so that
 * the caller can let other work run between its steps.
 */
export function* planServices(input: PlanInput, caches: Caches): PausableWork<DesiredState> {
  // The newest version of each object is planned first. Where it is rejected, its last accepted version applies.
  const newest = yield* planVersions(input, caches);
  return caches.keep(lastState, yield* keepLastAccepted(newest, input, caches));
}
