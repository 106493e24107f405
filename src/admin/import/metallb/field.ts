import { formatFieldPath, type FieldPath } from '#api';
import { isRecord } from '#base';
import { readYamlDocuments } from '#manifests';
import { notImportedNote, quote, sourceError, type Note, type SourceLocation } from '../notes.ts';

/**
 * A value of a YAML document that knows its file and line. Reading it as the wrong type throws an error that names
 * them.
 */
export class Field {
  readonly value: unknown;
  readonly #path: FieldPath;
  readonly #locate: (path: FieldPath) => SourceLocation;

  constructor(value: unknown, path: FieldPath, locate: (path: FieldPath) => SourceLocation) {
    // Kubernetes reads null as a missing field.
    this.value = value ?? undefined;
    this.#path = path;
    this.#locate = locate;
  }

  get at(): SourceLocation {
    return this.#locate(this.#path);
  }

  /** The key under which it stands. */
  get key(): string {
    return String(this.#path.at(-1));
  }

  /** Whether it is neither missing nor an empty list or text. */
  get isSet(): boolean {
    const { value } = this;
    return value !== undefined && value !== '' && !(Array.isArray(value) && value.length === 0);
  }

  get(key: string): Field {
    const record = this.#record();
    return this.#child(key, Object.hasOwn(record, key) ? record[key] : undefined);
  }

  fields(): readonly Field[] {
    return Object.entries(this.#record()).map(([key, value]) => this.#child(key, value));
  }

  items(): readonly Field[] {
    const { value = [] } = this;
    if (!Array.isArray(value)) throw this.error('must be a list');
    return value.map((item, index) => this.#child(index, item));
  }

  text(): string {
    if (typeof this.value === 'string') return this.value;
    throw this.error(this.value === undefined ? 'is missing' : 'must be text');
  }

  texts(): readonly string[] {
    return this.items().map((item) => item.text());
  }

  textMap(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.fields().map((field) => [field.key, field.isSet ? field.text() : '']));
  }

  flag(fallback: boolean): boolean {
    const { value = fallback } = this;
    if (typeof value === 'boolean') return value;
    // kubectl and MetalLB read YAML 1.1.
    if (typeof value === 'string' && /^(?:y|yes|on|n|no|off)$/i.test(value)) return /^(?:y|on)/i.test(value);
    throw this.error('must be true or false');
  }

  number(fallback: number): number {
    const { value = fallback } = this;
    if (typeof value !== 'number') throw this.error('must be a number');
    return value;
  }

  /** Returns a note for the user about each field of this mapping whose key is not in `known`. */
  notesForUnknownFields(known: readonly string[]): readonly Note[] {
    return this.fields()
      .filter(({ key }) => !known.includes(key))
      .map(({ at, key }) =>
        notImportedNote(at, `The field ${quote(key)} is unknown here. Check its spelling and indentation.`),
      );
  }

  /** @param message continues the path of the field */
  error(message: string): Error {
    return sourceError(
      this.at,
      `${this.#path.length === 0 ? 'the document' : formatFieldPath(this.#path)} ${message}`,
    );
  }

  #record(): Readonly<Record<string, unknown>> {
    const { value = {} } = this;
    if (!isRecord(value)) throw this.error('must be a mapping');
    return value;
  }

  #child(step: string | number, value: unknown): Field {
    return new Field(value, [...this.#path, step], this.#locate);
  }
}

/**
 * Returns the documents of a text.
 * @param locateLine turns a line of the text into a place in its file
 */
export function readFields(text: string, locateLine: (line: number) => SourceLocation): readonly Field[] {
  const read = readYamlDocuments(text);
  if (!read.ok) {
    // The parser quotes what it cannot read, such as a password that begins with "!" or "*".
    const hasPassword = /password["']?\s*:/i.test(text.split('\n', read.line).at(-1) ?? '');
    throw sourceError(
      locateLine(read.line),
      hasPassword ? 'not valid YAML: put the password in single quotes' : read.message,
    );
  }
  return read.documents.map(({ value, lineOf }) => new Field(value, [], (path) => locateLine(lineOf(path))));
}
