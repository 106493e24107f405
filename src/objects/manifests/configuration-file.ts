import { parseDirectorConfiguration, type DirectorConfiguration } from '#api';
import { LvsError } from '#base';
import { parseAsKubectl } from './kubectl-conversions.ts';
import { maxListedProblems } from './limits.ts';
import { isConfiguration } from './manifest-entry.ts';
import { formatPosition, positionInDocument, type DocumentText } from './position.ts';
import { nameOfInput, readInput } from './read-file.ts';
import { formatOmitted, CappedProblemList } from './capped-problem-list.ts';
import { splitDocuments } from './split-documents.ts';
import { locateInYaml, parseYaml } from './yaml.ts';

/**
 * Reads the director's configuration file, which may contain manifests too.
 * @throws LvsError LVS_CONFIG_INVALID with one line `file:line:column: what to correct` per mistake.
 */
export function readDirectorConfiguration(path: string): DirectorConfiguration {
  const file = nameOfInput(path);
  const input = readInput(path);
  if (!input.ok) throw reject(file, [`${formatPosition({ file, ...input })}: ${input.message}`]);
  const wholeFile = { text: input.text, firstLine: 1, firstColumn: 1 };
  const rejectAt = (documentText: DocumentText, problems: readonly SettingError[]): LvsError => {
    const lines = new CappedProblemList<string>();
    for (const { offset, message } of problems) {
      const getPosition = () =>
        positionInDocument(documentText, typeof offset === 'number' ? offset : offset());
      lines.add('error', file, () => `${formatPosition({ file, ...getPosition() })}: ${message}`);
    }
    return reject(file, [...lines.listed, ...formatOmitted(lines.omitted)]);
  };
  // The file may also contain manifests, and a mistake in one must not keep the director from starting. So only the
  // documents that mention the kind are parsed. If none does, the whole file is parsed, to report what is wrong with
  // it.
  const candidates =
    splitDocuments(wholeFile.text)?.filter(({ text }) => text.includes('DirectorConfiguration')) ?? [];
  const documents = (
    candidates.length === 0 ? [wholeFile] : candidates.slice(0, maxListedProblems.total)
  ).flatMap((piece) => parseYaml(piece.text).map((document, index) => ({ ...document, piece, index })));
  for (const { piece, problem } of documents) if (problem !== undefined) throw rejectAt(piece, [problem]);
  const [document, ...others] =
    documents.length === 1 ? documents : documents.filter(({ value }) => isConfiguration(value));
  if (document === undefined || others.length > 0) {
    const count = document === undefined ? 'none' : others.length + 1;
    const message =
      documents.length === 0
        ? 'the file is empty; omit the option for the defaults'
        : `needs one document of kind DirectorConfiguration, and has ${count}`;
    throw rejectAt(wholeFile, [{ offset: 0, message }]);
  }
  const { piece, index, value, warnings, ambiguous: ambiguousScalars } = document;
  // In manifests, a duplicate key or an unknown tag is tolerated, as kubectl does. kubectl never reads a configuration,
  // so here they are errors.
  const mistakes = warnings.filter(({ isInvalidYaml }) => isInvalidYaml);
  if (mistakes.length > 0) throw rejectAt(piece, mistakes);
  // `parseAsKubectl` also accepts the scalars that kubectl would convert, such as `yes` for true.
  const { result } = parseAsKubectl(value, ambiguousScalars, parseDirectorConfiguration);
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
  /** The offset in the text of the document. It is a function where finding it is expensive. */
  readonly offset: number | (() => number);
  readonly message: string;
}

function reject(file: string, lines: readonly string[]): LvsError {
  return new LvsError('LVS_CONFIG_INVALID', lines.join('\n'), { subject: file });
}
