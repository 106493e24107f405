/**
 * import: converts the configuration of other load balancers into the objects of `api`.
 *
 * Each source has an importer, and those that describe an IPVS table share the model in `table`. Whatever has no
 * equivalent becomes a note with file and line, and a broken source gives an error and no result. Every object is
 * checked before it is printed. Importers run nothing, read only through the functions that they are given, and know
 * nothing of the director.
 */
export { formatImport, formatNotes } from './format-import.ts';
export type { ImportInput, ImportResult, Importer, SourceFiles } from './importer.ts';
export { importers } from './importers.ts';
export { behaviourChangeNote, changesBehaviour, type Note } from './notes.ts';
export { withoutUndefined } from './valid-objects.ts';
