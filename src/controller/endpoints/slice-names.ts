import { createHash } from 'node:crypto';

/** Limits of Kubernetes for the name of an object and the value of a label. */
const maxNameLength = 253;
const maxLabelLength = 63;
/** The suffix only has to distinguish the slices of one RealServer. `packSlices` skips names that are taken. */
const suffixLength = 8;

/**
 * Returns the name of a RealServer's slice with that number: the RealServer's name plus a hash of its uid and the
 * number. A write that is retried after a lost response or a crash therefore creates no second object. A recreated
 * RealServer has a new uid, and so gets new slices.
 */
export function sliceName(
  realServer: { readonly name: string; readonly uid: string },
  number: number,
): string {
  const suffix = shortHash(`${realServer.uid}/${number}`);
  return `${cut(realServer.name, maxNameLength - suffixLength - 1)}-${suffix}`;
}

/** Converts a name to a label value. A name that is too long is truncated and gets a hash suffix. */
export function labelValueOf(name: string): string {
  if (name.length <= maxLabelLength) return name;
  return `${cut(name, maxLabelLength - suffixLength - 1)}-${shortHash(name)}`;
}

/** Truncates a name, and strips trailing characters that may not precede the suffix. */
function cut(name: string, length: number): string {
  return name.slice(0, length).replace(/[-.]+$/, '');
}

/** Returns a short hash, which keeps truncated names distinct. */
export function shortHash(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, suffixLength);
}
