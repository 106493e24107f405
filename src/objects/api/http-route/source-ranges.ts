import { isLvsError, parseCidr, type Cidr } from '#base';
import { apiGroup } from '../schema/metadata.ts';

/** The annotation of a route that lists the networks of its clients. */
export const routeRangesAnnotation = `${apiGroup}/source-ranges`;

/** The clients that a route admits. */
export interface SourceRanges {
  readonly cidrs: readonly Cidr[];
  /** Why the list is invalid. `cidrs` is then empty, so that a mistake admits no client. */
  readonly problem?: string;
}

const maxRanges = 1000;

/**
 * Parses the value of an annotation with source ranges.
 * @param written addresses and networks, separated by commas
 * @param annotation the name of the annotation, for the message
 */
export function parseSourceRanges(written: string, annotation = routeRangesAnnotation): SourceRanges {
  const invalid = (why: string): SourceRanges => ({
    cidrs: [],
    problem: `The annotation ${annotation} is invalid, so all clients are refused: ${why}`,
  });
  const items = written.split(/[\s,]+/).filter((item) => item !== '');
  if (items.length === 0 || items.length > maxRanges)
    return invalid(`it must list 1 to ${maxRanges} networks, such as 192.0.2.0/24.`);
  try {
    return { cidrs: items.map((item) => parseCidr(item.slice(0, 64))) };
  } catch (error) {
    if (!isLvsError(error, 'LVS_ADDRESS_INVALID')) throw error;
    return invalid(error.message);
  }
}
