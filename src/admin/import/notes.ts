import { LvsError } from '#base';

/** A line of a source file, counted from 1. */
export interface SourceLocation {
  readonly file: string;
  readonly line: number;
}

/**
 * A difference between the source and the manifests. Its texts must not quote anything that may be a password, such as
 * the arguments of a script. A note that changes the IPVS table names the address of the service or server.
 */
export interface Note {
  readonly at: SourceLocation;
  /**
   * - dropped: the manifests lack this part of the source.
   * - changed: the manifests have something similar that behaves differently.
   * - remark: only information. Clients notice no difference, so `--strict` accepts it.
   */
  readonly kind: 'dropped' | 'changed' | 'remark';
  /** Whole sentences: what differs, and the nearest thing that we have. */
  readonly message: string;
}

export const notImportedNote = (at: SourceLocation, message: string): Note => ({
  at,
  kind: 'dropped',
  message,
});
export const behaviourChangeNote = (at: SourceLocation, message: string): Note => ({
  at,
  kind: 'changed',
  message,
});
export const infoNote = (at: SourceLocation, message: string): Note => ({ at, kind: 'remark', message });

export function changesBehaviour({ kind }: Note): boolean {
  return kind !== 'remark';
}

export function formatLocation({ file, line }: SourceLocation): string {
  return `${file}:${line}`;
}

/** Returns the error for a broken source, in the form `file:line: message`. */
export function sourceError(at: SourceLocation, message: string): LvsError {
  return new LvsError('LVS_IMPORT_INVALID', escapeControls(`${formatLocation(at)}: ${message}`));
}

/** Quotes a word of the source for a message. */
export function quote(word: string): string {
  return `"${word.length > 60 ? `${word.slice(0, 60)}…` : word}"`;
}

/** Escapes what could end a YAML comment or control a terminal. */
export function escapeControls(text: string): string {
  return text.replaceAll(
    /[\p{C}\p{Zl}\p{Zp}]/gu,
    (character) => `\\u${(character.codePointAt(0) ?? 0).toString(16).padStart(4, '0')}`,
  );
}
