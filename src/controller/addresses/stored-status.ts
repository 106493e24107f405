import { readVirtualServiceStatus, type VirtualServiceResource, type VirtualServiceStatus } from '#api';
import { memoize } from '#base';
import { readAssignment, type Assignment } from './assignment.ts';

/**
 * The status that a VirtualService has in the API server. Every decision of the controller needs it, so it is parsed
 * once for each version of the object.
 */
export interface StoredStatus {
  readonly status: VirtualServiceStatus;
  /** The addresses and ports in the status. */
  readonly assignment: Assignment | undefined;
  /** The generation that all directors have programmed according to the status, if any. */
  readonly programmedGeneration: number | undefined;
}

export const storedStatus = memoize((resource: VirtualServiceResource): StoredStatus => {
  const status = readVirtualServiceStatus(resource);
  const programmed = status.conditions.find(({ type }) => type === 'Programmed');
  return {
    status,
    assignment: readAssignment(status),
    programmedGeneration: programmed?.status === 'True' ? programmed.observedGeneration : undefined,
  };
});
