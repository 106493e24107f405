import { parseDirectorConfiguration, type DirectorConfiguration } from '#api';
import { LvsError } from '#base';
import { parseAsKubectl } from './kubectl-forms.ts';
import { maxListed } from './limits.ts';
import { isConfiguration } from './manifest-entry.ts';
import { formatPosition, positionInDocument, type DocumentText } from './position.ts';
import { nameOfInput, readInput } from './read-file.ts';
import { formatOmitted, Shortlist } from './shortlist.ts';
import { splitDocuments } from './split-documents.ts';
import { locateInYaml, parseYaml } from './yaml.ts';

/**
 * Reads the director's configuration file, which may contain manifests too.
 * @throws LvsError LVS_CONFIG_INVALID with one line `file:line:column: what to correct` per mistake.
 */
export function readDirectorConfiguration(path: string): DirectorConfiguration {
  const file = nameOfInput(path);
  const read = readInput(path);
  if (!read.ok) throw reject(file, [`${formatPosition({ file, ...read })}: ${read.message}`]);
  const whole = { text: read.text, firstLine: 1, firstColumn: 1 };
  const rejectAt = (piece: DocumentText, problems: readonly SettingError[]): LvsError => {
    const lines = new Shortlist<string>();
    for (const { offset, message } of problems) {
      const at = () => positionInDocument(piece, typeof offset === 'number' ? offset : offset());
      lines.add('error', file, () => `${formatPosition({ file, ...at() })}: ${message}`);
    }
    return reject(file, [...lines.listed, ...formatOmitted(lines.omitted)]);
  };
  // A mistake in a manifest must not keep the director from starting.
  const candidates =
    splitDocuments(whole.text)?.filter(({ text }) => text.includes('DirectorConfiguration')) ?? [];
  const documents = (candidates.length === 0 ? [whole] : candidates.slice(0, maxListed.total)).flatMap(
    (piece) => parseYaml(piece.text).map((document, index) => ({ ...document, piece, index })),
  );
  for (const { piece, problem } of documents) if (problem !== undefined) throw rejectAt(piece, [problem]);
  const [document, ...others] =
    documents.length === 1 ? documents : documents.filter(({ value }) => isConfiguration(value));
  if (document === undefined || others.length > 0) {
    const count = document === undefined ? 'none' : others.length + 1;
    const message =
      documents.length === 0
        ? 'the file is empty; omit the option for the defaults'
        : `needs one document of kind DirectorConfiguration, and has ${count}`;
    throw rejectAt(whole, [{ offset: 0, message }]);
  }
  const { piece, index, value, warnings, ambiguous } = document;
  // kubectl never reads a configuration, so a duplicate key or an unknown tag need not be tolerated.
  const mistakes = warnings.filter(({ isMistake }) => isMistake);
  if (mistakes.length > 0) throw rejectAt(piece, mistakes);
  const { result } = parseAsKubectl(value, ambiguous, parseDirectorConfiguration);
  if (result.ok) return result.value;
  throw rejectAt(
    piece,
    result.problems.map(({ path: field, message }) => ({
      message,
      offset: () => locateInYaml(piece.text, index, field),
    })),
  );
}

interface SettingError {
  readonly offset: number | (() => number);
  readonly message: string;
}

function reject(file: string, lines: readonly string[]): LvsError {
  return new LvsError('LVS_CONFIG_INVALID', lines.join('\n'), { subject: file });
}
