import { formatObjectRef, readStandInRef } from '#api';
import type { ManifestObject, ManifestReading, RejectedObject } from './reading.ts';

/**
 * Returns what the director should serve after a read: all valid objects, and the last good version of those that
 * cannot be read now. A path is incomplete if its objects may be unknown, for example because it is unreadable or
 * partly saved.
 *
 * An object is kept from `last` in three cases. The reading lists it as broken. Or its file, or a folder above it, is
 * incomplete. Or its file is gone while another path is incomplete, because the object may have moved there. All other
 * missing objects were removed by a user.
 * @param last the result of the previous read, keyed by `formatObjectRef`
 */
export function keepLastGood(
  last: ReadonlyMap<string, ManifestObject>,
  reading: ManifestReading,
): ReadonlyMap<string, ManifestObject> {
  if (reading.isComplete) return reading.objects;
  const { objects, brokenObjects } = reading;
  const hasUnknownObjects = createUnknownFileTest(reading);
  const keptObjects = new Map(objects);
  for (const [key, object] of last) {
    if (!keptObjects.has(key) && (brokenObjects.has(key) || hasUnknownObjects(object.file)))
      keptObjects.set(key, object);
  }
  return keptObjects;
}

/**
 * Returns the invalid objects of a read as they were written, and those of the previous read (`last`) whose files
 * cannot be read now. They are needed for stand-ins: generated objects that make the requests of a rejected object
 * fail.
 */
export function keepRejected(
  last: readonly RejectedObject[],
  reading: ManifestReading,
): readonly RejectedObject[] {
  if (reading.isComplete) return reading.standInSources;
  const hasUnknownObjects = createUnknownFileTest(reading);
  const keyOf = ({ value }: RejectedObject) => {
    const ref = readStandInRef(value);
    return ref === undefined ? '' : formatObjectRef(ref);
  };
  const rejectedKeys = new Set(reading.standInSources.map(keyOf));
  const isMissingNow = (rejected: RejectedObject) =>
    !rejectedKeys.has(keyOf(rejected)) && !reading.objects.has(keyOf(rejected));
  return [
    ...reading.standInSources,
    ...last.filter((rejected) => hasUnknownObjects(rejected.file) && isMissingNow(rejected)),
  ];
}

/**
 * Returns a test for files whose objects are unknown now: the file is incomplete, or it is gone while another path is
 * incomplete.
 */
function createUnknownFileTest({ files, incompletePaths }: ManifestReading): (file: string) => boolean {
  const presentFiles = new Set(files);
  return (file) =>
    incompletePaths.some((path) => file === path || file.startsWith(`${path}/`)) ||
    (incompletePaths.length > 0 && !presentFiles.has(file));
}
