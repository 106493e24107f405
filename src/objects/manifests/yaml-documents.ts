import type { FieldPath } from '#api';
import { formatNumber } from '#base';
import { maxFileDocuments } from './limits.ts';
import { positionOfOffset } from './position.ts';
import { splitDocuments } from './split-documents.ts';
import { locateInYaml, parseYaml } from './yaml.ts';

export interface PlainDocument {
  readonly value: unknown;
  /** Returns the line of a field, or of the nearest one above it that exists. */
  readonly lineOf: (path: FieldPath) => number;
}

export type PlainDocuments =
  | { readonly ok: true; readonly documents: readonly PlainDocument[] }
  | { readonly ok: false; readonly line: number; readonly message: string };

/**
 * Parses the YAML or JSON of another program within the input limits. The items of a long List become documents. A
 * key that is written twice is a mistake here, because one of its values would be lost.
 */
export function readYamlDocuments(text: string): PlainDocuments {
  const pieces = splitDocuments(text);
  if (pieces === undefined)
    return { ok: false, line: 1, message: `more than ${formatNumber(maxFileDocuments)} documents` };
  const documents: PlainDocument[] = [];
  for (const piece of pieces) {
    const lineAt = (offset: number): number => positionOfOffset(piece.text, offset, piece.firstLine).line;
    for (const [index, { value, problem, warnings }] of parseYaml(piece.text).entries()) {
      const mistake = problem ?? warnings.find(({ isInvalidYaml }) => isInvalidYaml === true);
      if (mistake !== undefined) return { ok: false, line: lineAt(mistake.offset), message: mistake.message };
      documents.push({ value, lineOf: (path) => lineAt(locateInYaml(piece.text, index, path)) });
    }
  }
  return { ok: true, documents };
}
