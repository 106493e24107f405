import { isAlias, isMap, isScalar, isSeq, type Document, type Node, type Scalar, type YAMLMap } from 'yaml';
import type { FieldPath } from '#api';
import { isEqualJson, isRecord } from '#base';
import { maxAliasValues, maxNesting } from './limits.ts';

export interface YamlError {
  /** UTF-16 offset into the text. */
  readonly offset: number;
  readonly message: string;
  /** Set on a warning if the text is not valid YAML although kubectl accepts it, as with a duplicate key. */
  readonly isInvalidYaml?: boolean;
}

/** A plain scalar that kubectl, which reads YAML 1.1, takes for another value than YAML 1.2 does. */
export interface AmbiguousScalar extends YamlError {
  readonly path: FieldPath;
  readonly kubectlValue: boolean | number;
}

export interface YamlValue {
  /** Plain data, in which no two places share an object. */
  readonly value: unknown;
  /** What is probably a mistake, although kubectl accepts it. */
  readonly warnings: readonly YamlError[];
  readonly ambiguous: readonly AmbiguousScalar[];
}

/** A mistake that ends the parsing of a document. */
export class YamlFailure extends Error implements YamlError {
  readonly offset: number;

  constructor(offset: number, message: string) {
    super(message);
    this.offset = offset;
  }
}

export const nestingMessage = `nested too deeply; no object needs more than ${maxNesting} levels`;

/**
 * Converts a document to plain data. The library's `toJS` searches the document for each alias, and does not tell
 * which scalars are ambiguous.
 * @throws YamlFailure
 */
export function convertDocument(document: Document): YamlValue {
  const [start = 0, , end = 0] = document.range ?? [];
  const converter = new Converter(
    Math.min((end - start) * maxAliasValues.perCharacter, maxAliasValues.total),
  );
  const value = converter.convert(document.contents);
  return { value, warnings: [...converter.warnings.values()], ambiguous: converter.ambiguous };
}

class Converter {
  /** The warnings by offset, because each alias of a node repeats the warnings of that node. */
  readonly warnings = new Map<number, YamlError>();
  readonly ambiguous: AmbiguousScalar[] = [];
  readonly #path: (string | number)[] = [];
  readonly #anchors = new Map<string, Node>();
  /** An anchor can be set again, so each alias keeps what it meant at its own place. */
  readonly #aliasTargets = new Map<Node, Node>();
  /** The offsets of the aliases that are being expanded, outermost first. */
  readonly #expandingAliases: number[] = [];
  #aliasValuesLeft: number;

  constructor(aliasValues: number) {
    this.#aliasValuesLeft = aliasValues;
  }

  convert(node: unknown): unknown {
    if (isAlias(node)) return this.#expand(node, node.source);
    if (!isScalar(node) && !isMap(node) && !isSeq(node)) return null;
    if (this.#path.length > maxNesting) throw new YamlFailure(offsetOf(node), nestingMessage);
    // Expanded aliases have a budget of values, which bounds the "billion laughs" attack. Each 32 characters of a
    // scalar count as one more value.
    if (this.#expandingAliases.length > 0)
      this.#countAliasValues(isScalar(node) ? 1 + ((node.source?.length ?? 0) >> 5) : 1);
    else if (node.anchor !== undefined) this.#anchors.set(node.anchor, node);
    if (isScalar(node)) return this.#convertScalar(node);
    return isMap(node)
      ? this.#convertMap(node)
      : node.items.map((item, index) => this.#convertAt(index, item));
  }

  #convertAt(step: string | number, node: unknown): unknown {
    this.#path.push(step);
    const value = this.convert(node);
    this.#path.pop();
    return value;
  }

  #expand(alias: Node, name: string): unknown {
    const offset = offsetOf(alias);
    const target = this.#aliasTargets.get(alias) ?? this.#anchors.get(name);
    if (target === undefined)
      throw new YamlFailure(offset, `the alias *${name} has no anchor &${name} before it in this document`);
    if (this.#expandingAliases.includes(offset))
      throw new YamlFailure(offset, `the alias *${name} contains itself`);
    this.#aliasTargets.set(alias, target);
    this.#expandingAliases.push(offset);
    const value = this.convert(target);
    this.#expandingAliases.pop();
    return value;
  }

  #countAliasValues(values: number): void {
    this.#aliasValuesLeft -= values;
    if (this.#aliasValuesLeft < 0)
      throw new YamlFailure(
        this.#expandingAliases[0] ?? 0,
        'its aliases expand too far; write the values out',
      );
  }

  #convertScalar(node: Scalar): unknown {
    const { value, source = '' } = node;
    if (source.includes('\ufffd'))
      this.#warn(node, 'a character of this text is lost, because it was not UTF-8; save the file as UTF-8');
    const kubectlValue = readAsKubectl(node);
    if (kubectlValue === undefined) return value;
    const message =
      typeof value === 'string'
        ? `${source} is text here, but ${kubectlValue} for kubectl; put it in quotes`
        : `${source} is ${String(value)} here, but the octal number ${kubectlValue} for kubectl; remove the leading zero`;
    this.ambiguous.push({ offset: offsetOf(node), message, path: [...this.#path], kubectlValue });
    return value;
  }

  #convertMap({ items }: YAMLMap): unknown {
    const fields = new Map<string, unknown>();
    const explicitKeys = new Set<string>();
    for (const { key, value } of items) {
      if (isScalar(key) && key.source === '<<' && key.type === 'PLAIN') {
        this.#merge(fields, explicitKeys, key, value);
        continue;
      }
      const name = this.#convertKey(key);
      if (explicitKeys.has(name)) this.#reportDuplicate(key, name);
      explicitKeys.add(name);
      fields.set(name, this.#convertAt(name, value));
    }
    return Object.fromEntries(fields);
  }

  #convertKey(key: unknown): string {
    const ambiguousCount = this.ambiguous.length;
    const name = this.convert(key);
    for (const { offset, message } of this.ambiguous.splice(ambiguousCount))
      this.warnings.set(offset, { offset, message });
    if (typeof name === 'string') return name;
    if (typeof name !== 'object' || name === null) return name === null ? '' : JSON.stringify(name);
    throw new YamlFailure(offsetOf(key), 'a key must be text; if {{ … }} is a template, render it first');
  }

  #merge(fields: Map<string, unknown>, explicitKeys: ReadonlySet<string>, key: Node, value: unknown): void {
    for (const source of [this.convert(value)].flat()) {
      if (!isRecord(source)) throw new YamlFailure(offsetOf(key), '<< needs a mapping or a list of mappings');
      for (const [name, merged] of Object.entries(source)) {
        if (!fields.has(name)) fields.set(name, merged);
        else if (explicitKeys.has(name) && !isEqualJson(merged, fields.get(name)))
          this.#warn(
            key,
            `kubectl lets << replace the key ${name} above it, which stays here; write << first`,
          );
      }
    }
  }

  #reportDuplicate(key: unknown, name: string): void {
    // kubectl would drop the first of the two objects without a word.
    if (this.#path.length === 0 && (name === 'apiVersion' || name === 'kind'))
      throw new YamlFailure(offsetOf(key), `${name} is written twice; put a line --- between two objects`);
    const offset = offsetOf(key);
    const message = `the key ${name} is written twice in one mapping; keep one of them`;
    this.warnings.set(offset, { offset, message, isInvalidYaml: true });
  }

  #warn(node: unknown, message: string): void {
    const offset = offsetOf(node);
    this.warnings.set(offset, { offset, message });
  }
}

function offsetOf(node: unknown): number {
  return (node as Partial<Node> | null)?.range?.[0] ?? 0;
}

/** Returns the value of a scalar for kubectl, if that is a different one. */
function readAsKubectl({ type, tag, value, source = '' }: Scalar): boolean | number | undefined {
  if (type !== 'PLAIN' || tag !== undefined) return undefined;
  let kubectlValue: boolean | number | undefined;
  if (/^([yY]|[yY]es|YES|[oO]n|ON)$/.test(source)) kubectlValue = true;
  else if (/^([nN]|[nN]o|NO|[oO]ff|OFF)$/.test(source)) kubectlValue = false;
  else if (/^[-+]?\d[\w.+-]*$/.test(source)) kubectlValue = readNumber(source.replaceAll('_', ''));
  return kubectlValue === value || !Number.isFinite(Number(kubectlValue)) ? undefined : kubectlValue;
}

function readNumber(text: string): number {
  const digits = text.replace(/^[-+]/, '').replace(/^0(?=[0-7]+$)/, '0o');
  return text.startsWith('-') && Number(digits) !== 0 ? -Number(digits) : Number(digits);
}
