import { parseDirectorConfiguration, parseResource } from '#api';
import type { ImportResult, ImportedObject, Manifest } from './importer.ts';
import { notImportedNote } from './notes.ts';

/** Replaces each object that our parser rejects with a note. Every importer passes its result through this. */
export function keepValidObjects(result: ImportResult): ImportResult {
  return leaveOutObjects(result, ({ manifest }) => {
    const parse = manifest.kind === 'DirectorConfiguration' ? parseDirectorConfiguration : parseResource;
    const parsed = parse(withoutUndefined(manifest));
    return parsed.ok ? undefined : parsed.problems.map(({ message }) => message).join('; ');
  });
}

/** Replaces with a note each object for which `findRejection` gives a reason. */
export function leaveOutObjects(
  result: ImportResult,
  findRejection: (object: ImportedObject) => string | undefined,
): ImportResult {
  const notes = [...result.notes];
  const objects = result.objects.filter((object) => {
    const why = findRejection(object);
    if (why === undefined) return true;
    notes.push(
      ...object.notes,
      notImportedNote(object.at, `${formatManifestName(object.manifest)} is left out: ${why}`),
    );
    return false;
  });
  return { objects, notes };
}

/** Returns the kind and name of a manifest for a message, such as `VirtualService web`. */
export function formatManifestName({ kind, metadata }: Pick<Manifest, 'kind' | 'metadata'>): string {
  return metadata === undefined ? kind : `${kind} ${metadata.name}`;
}

/** Returns a copy without the fields that are undefined, as they would be missing from a file. */
export function withoutUndefined(value: object): unknown {
  return JSON.parse(JSON.stringify(value));
}
