import { parseDirectorConfiguration, parseResource } from '#api';
import type { ImportResult, ImportedObject, Manifest } from './importer.ts';
import { dropped } from './notes.ts';

/** Replaces each object that our parser rejects with a note. Every importer passes its result through this. */
export function keepValidObjects(result: ImportResult): ImportResult {
  return leaveOut(result, ({ manifest }) => {
    const parse = manifest.kind === 'DirectorConfiguration' ? parseDirectorConfiguration : parseResource;
    const parsed = parse(withoutUndefined(manifest));
    return parsed.ok ? undefined : parsed.problems.map(({ message }) => message).join('; ');
  });
}

/** Replaces each object for which `refuse` gives a reason with a note. */
export function leaveOut(
  result: ImportResult,
  refuse: (object: ImportedObject) => string | undefined,
): ImportResult {
  const notes = [...result.notes];
  const objects = result.objects.filter((object) => {
    const why = refuse(object);
    if (why === undefined) return true;
    notes.push(...object.notes, dropped(object.at, `${nameOf(object.manifest)} is left out: ${why}`));
    return false;
  });
  return { objects, notes };
}

export function nameOf({ kind, metadata }: Pick<Manifest, 'kind' | 'metadata'>): string {
  return metadata === undefined ? kind : `${kind} ${metadata.name}`;
}

export function withoutUndefined(value: object): unknown {
  return JSON.parse(JSON.stringify(value));
}
