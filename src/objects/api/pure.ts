/**
 * The part of api without schemas: the facts about schedulers that `ipvs` needs. Loading the schemas takes a tenth of a
 * second, and a starting director programs the kernel before it loads them.
 */
export { schedulerModule, schedulerTraits } from './virtual-service/schedulers.ts';
