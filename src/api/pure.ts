/**
 * api, the part without schemas: the facts about schedulers that `ipvs` needs. Loading the schemas takes a tenth of a
 * second, and a director that starts programs the kernel before that.
 */
export { schedulerModule, schedulerTraits } from './virtual-service/schedulers.ts';
