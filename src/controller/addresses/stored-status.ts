import { readVirtualServiceStatus, type VirtualServiceResource, type VirtualServiceStatus } from '#api';
import { memoize } from '#base';
import { readAssignment, type Assignment } from './assignment.ts';

/** The stored status of a VirtualService. Every decision needs it, and it is parsed once. */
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
