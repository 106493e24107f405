import { notImportedNote, quote, type Note } from '../notes.ts';
import type { Field } from './field.ts';

/**
 * Reads BGP settings in both of MetalLB's formats, the custom resources and the old ConfigMap, which writes `peerASN`
 * as `peer-asn`. It remembers which fields were read.
 */
export class BgpFields {
  readonly #spec: Field;
  readonly #read = new Set<string>();

  constructor(spec: Field) {
    this.#spec = spec;
  }

  get(key: string): Field {
    this.#read.add(normalize(key));
    return (
      this.#spec.fields().find((field) => normalize(field.key) === normalize(key)) ?? this.#spec.get(key)
    );
  }

  /** Returns undefined for a missing number, and for 0, which MetalLB treats alike. */
  number(key: string): number | undefined {
    return this.get(key).number(0) || undefined;
  }

  /** Reads a duration of Go, such as `1m30s`. */
  seconds(key: string): number | undefined {
    const field = this.get(key);
    if (!field.isSet) return undefined;
    const parts = /^(?:([\d.]+)h)?(?:([\d.]+)m(?!s))?(?:([\d.]+)s)?(?:([\d.]+)ms)?$/.exec(field.text());
    if (parts === null) throw field.error('must be a duration such as 90s');
    const total = [3600, 60, 1, 0.001].reduce((sum, unit, at) => sum + unit * Number(parts[at + 1] ?? 0), 0);
    return Math.ceil(total) || undefined;
  }

  /**
   * Returns a note for the user about each field that was not read and has an effect. It quotes no value.
   * @param advice what to do instead, by the name of a field
   * @param defaults the values that the API server fills in
   */
  noteUnread(
    advice: Readonly<Record<string, string>>,
    defaults: Readonly<Record<string, unknown>> = {},
  ): readonly Note[] {
    const find = <Value>(table: Readonly<Record<string, Value>>, key: string): Value | undefined =>
      Object.entries(table).find(([name]) => normalize(name) === normalize(key))?.[1];
    return this.#spec
      .fields()
      .filter(({ key, isSet, value }) => isSet && value !== false && value !== find(defaults, key))
      .filter(({ key }) => !this.#read.has(normalize(key)))
      .map(({ at, key }) =>
        notImportedNote(at, `The field ${quote(key)}. ${find(advice, key) ?? 'It has no equivalent.'}`),
      );
  }
}

function normalize(key: string): string {
  return key.replaceAll('-', '').toLowerCase();
}
