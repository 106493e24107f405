import { isRecord } from '#base';
import { checkSchema, type Schema } from './schema.ts';

/**
 * The format of a stored JSON document. Its version is the field `schemaVersion`; a list has it in each entry.
 *
 * An optional field can be added within a version, because readers ignore unknown fields. Any other change needs a
 * version above all that were ever used, and a migration.
 */
export interface StoredFormat<Value> {
  /** The version that is written. */
  readonly version: number;
  /** Other versions that releases have written. Undefined stands for a document without a version. */
  readonly earlierVersions?: readonly (number | undefined)[];
  /** Turns a document of any known version into what `schema` describes. @throws Error if it is damaged */
  readonly migrate?: (document: unknown) => unknown;
  readonly schema: Schema<Value>;
  /** A sentence that says what happens without the document. */
  readonly fallback: string;
}

export type DecodeResult<Value> =
  | { readonly ok: true; readonly value: Value }
  /** `reason` continues a sentence that begins with the document's name, such as `is damaged: …`. */
  | { readonly ok: false; readonly isNewer: boolean; readonly reason: string };

/** Parses, migrates and checks a document. Never throws. */
export function decodeDocument<Value>(format: StoredFormat<Value>, text: string): DecodeResult<Value> {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch {
    // The parser's message quotes the text, which may be secret.
    return damaged('it is not valid JSON');
  }
  const version = versionOf(document);
  const knownVersions = [format.version, ...(format.earlierVersions ?? [])];
  if (!knownVersions.includes(version)) {
    if (version === undefined) return damaged('it has no format version');
    if (knownVersions.some((other = 0) => other > version))
      return damaged(`format version ${version} is unknown`);
    return { ok: false, isNewer: true, reason: `was written by a newer release (format version ${version})` };
  }
  try {
    const migrated = format.migrate === undefined ? document : format.migrate(document);
    return { ok: true, value: checkSchema(format.schema, withoutVersion(migrated)) };
  } catch (error) {
    return damaged(error instanceof Error ? error.message : String(error));
  }
}

function versionOf(document: unknown): number | undefined {
  const head: unknown = Array.isArray(document) ? document[0] : document;
  const version = isRecord(head) ? head['schemaVersion'] : undefined;
  return typeof version === 'number' ? version : undefined;
}

/** Strips `schemaVersion`, which would count as an entry in a document with arbitrary keys. */
function withoutVersion(document: unknown): unknown {
  if (!isRecord(document)) return document;
  const { schemaVersion: _, ...content } = document;
  return content;
}

function damaged(detail: string): DecodeResult<never> {
  return { ok: false, isNewer: false, reason: `is damaged: ${detail}` };
}
