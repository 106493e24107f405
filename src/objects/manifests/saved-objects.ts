import { formatFieldPath, formatObjectRef, objectRefOf, parseResource } from '#api';
import { saveInspectionCopy, warnUnusable, type LoadOptions } from '#runtime';
import type { ManifestObject } from './reading.ts';

/** The warning names at most this many invalid objects. */
const maxNamedObjects = 10;

/**
 * Parses the objects that an earlier process has saved as the last good versions, keyed by `formatObjectRef`. If an
 * object occurs twice, the later entry wins. Invalid objects are skipped with a warning. With `renamesUnreadable`, a
 * copy of such a file is kept for inspection.
 */
export function readSavedObjects(
  path: string,
  entries: readonly { readonly file: string; readonly resource: unknown }[],
  { logger, renamesUnreadable }: LoadOptions,
): ReadonlyMap<string, ManifestObject> {
  const objects = new Map<string, ManifestObject>();
  const invalidObjects: string[] = [];
  for (const { file, resource: saved } of entries) {
    // A later release may have added fields, and a saved slice has `metadata.controller`, which the parser derives.
    const parsed = parseResource(saved, { unknownFields: 'ignore' });
    if (parsed.ok) {
      const { resource } = parsed;
      const ref = objectRefOf(resource);
      objects.set(formatObjectRef(ref), {
        ref,
        resource,
        file,
        locate: () => ({ file, line: 1, column: 1 }),
      });
    } else {
      const name = parsed.object === undefined ? 'an object without a name' : formatObjectRef(parsed.object);
      invalidObjects.push(`${name} (${formatFieldPath(parsed.problems[0]?.path ?? [])})`);
    }
  }
  if (invalidObjects.length > 0) {
    const names = [
      ...invalidObjects.slice(0, maxNamedObjects),
      ...(invalidObjects.length > maxNamedObjects ? ['…'] : []),
    ];
    const problem = `${path} has invalid objects: ${names.join(', ')}. Only the other objects are used.`;
    warnUnusable(logger, renamesUnreadable ? `${problem} ${saveInspectionCopy(path)}` : problem);
  }
  return objects;
}
