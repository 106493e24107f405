import { readVirtualServiceStatus, type VirtualServiceResource, type VirtualServiceStatus } from '#api';
import { readAssignment, type Assignment } from './assignment.ts';

/** The stored status of a VirtualService. Every decision needs it, and it is parsed once. */
export interface StoredStatus {
  readonly status: VirtualServiceStatus;
  /** The addresses and ports in the status. */
  readonly assignment: Assignment | undefined;
  /** The generation that all directors have programmed according to the status, if any. */
  readonly programmedGeneration: number | undefined;
}

export function storedStatus(resource: VirtualServiceResource): StoredStatus {
  const last = known.get(resource);
  if (last !== undefined) return last;
  const status = readVirtualServiceStatus(resource);
  const programmed = status.conditions.find(({ type }) => type === 'Programmed');
  const read = {
    status,
    assignment: readAssignment(status),
    programmedGeneration: programmed?.status === 'True' ? programmed.observedGeneration : undefined,
  };
  known.set(resource, read);
  return read;
}

const known = new WeakMap<VirtualServiceResource, StoredStatus>();
