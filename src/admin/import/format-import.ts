import { compareText } from '#base';
import { formatYaml } from '#manifests';
import type { ImportInput, ImportResult, ImportedObject } from './importer.ts';
import { escapeControls, formatLocation, type Note } from './notes.ts';

/** How each kind of note is labelled in the output. The kind `remark` only informs. */
const labels = { dropped: 'not imported', changed: 'changed', remark: 'note' } as const;
const commentWidth = 118;

/** Returns the manifests as YAML documents, with the notes as comments. */
export function formatImport({ objects, notes }: ImportResult, target: ImportInput['target']): string {
  const isChartValues = ({ manifest }: ImportedObject): boolean =>
    target === 'cluster' && manifest.kind === 'DirectorConfiguration';
  const documents = objects
    .filter((object) => !isChartValues(object))
    .map((object) => formatComments(object.notes) + formatYaml(object.manifest));
  return [
    formatComments(notes),
    ...objects.filter(isChartValues).map(formatChartValues),
    documents.join('---\n'),
  ]
    .filter((part) => part !== '')
    .join('\n');
}

/**
 * Returns one line for each distinct note, in the order of the source. A note of the kind `remark`, which only informs,
 * appears only at its first place.
 */
export function formatNotes(notes: readonly Note[]): readonly string[] {
  const seenMessages = new Set<string>();
  const lines = notes
    .toSorted((a, b) => compareText(a.at.file, b.at.file) || a.at.line - b.at.line)
    .filter(
      ({ kind, message }) => kind !== 'remark' || (!seenMessages.has(message) && seenMessages.add(message)),
    )
    .map(({ at, kind, message }) => escapeControls(`${formatLocation(at)}: ${labels[kind]}: ${message}`));
  return [...new Set(lines)];
}

/** The API server has no DirectorConfiguration. In a cluster, its fields are values of the Helm chart. */
function formatChartValues({ manifest, notes }: ImportedObject): string {
  const { apiVersion: _version, kind: _kind, ...configuration } = manifest;
  const values = formatYaml({ director: { configuration } }).replaceAll(/^(?=.)/gm, '#   ');
  return `${formatComments(notes)}# Add these values to the Helm release:\n${values}`;
}

function formatComments(notes: readonly Note[]): string {
  const wrapPattern = new RegExp(`\\S.{0,${commentWidth - 3}}(?= |$)|\\S+`, 'gu');
  return formatNotes(notes)
    .map((line) => `# ${(line.match(wrapPattern) ?? []).join('\n#   ')}\n`)
    .join('');
}
