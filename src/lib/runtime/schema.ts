/**
 * Schemas for stored JSON. They do not use zod, for two reasons. A director reads its saved table before it loads any
 * package, and `object<T>` must name every field of `T`, so that the compiler notices when a stored type changes.
 */
import { isIP } from 'node:net';
import { isRecord, type IpAddress } from '#base';

/** A path and its problem, such as `.drains[0].sinceMs is not a number`, or undefined if the value matches. */
type Mismatch = string | undefined;

export interface Schema<Value> {
  findMismatch(value: unknown): Mismatch;
  /** Returns one line per field. Tests compare these lines with the recorded ones. */
  describe(path: string): readonly string[];
  /** Never set: it only carries `Value` for type inference. */
  readonly type?: Value;
}

/**
 * Validates a value and returns it unchanged, so that fields added by a later release are neither rejected nor lost.
 * @throws Error that names the first field that does not match
 */
export function checkSchema<Value>(schema: Schema<Value>, value: unknown): Value {
  const mismatch = schema.findMismatch(value);
  if (mismatch === undefined) return value as Value;
  throw new Error(mismatch.startsWith(' ') ? `the document${mismatch}` : mismatch.replace(/^\./, ''));
}

function leaf<Value>(description: string, matches: (value: unknown) => boolean): Schema<Value> {
  return {
    findMismatch: (value) => (matches(value) ? undefined : ` is not ${description}`),
    describe: (path) => [`${path}: ${description}`],
  };
}

function textThat<Value extends string = string>(
  description: string,
  matches: (text: string) => boolean,
): Schema<Value> {
  return leaf(description, (value) => typeof value === 'string' && matches(value));
}

function oneOf<const Value extends string>(...values: readonly Value[]): Schema<Value> {
  return textThat(`one of ${values.join(', ')}`, (text) => values.includes(text as Value));
}

/** JSON omits a field that is undefined. */
function optional<Value>(schema: Schema<Value>): Schema<Value | undefined> {
  return {
    findMismatch: (value) => (value === undefined ? undefined : schema.findMismatch(value)),
    describe: (path) => schema.describe(`${path}?`),
  };
}

function either<First, Second>(first: Schema<First>, second: Schema<Second>): Schema<First | Second> {
  return {
    findMismatch: (value) =>
      second.findMismatch(value) === undefined ? undefined : first.findMismatch(value),
    describe: (path) => [...first.describe(`${path}|1`), ...second.describe(`${path}|2`)],
  };
}

function list<Item>(item: Schema<Item>): Schema<readonly Item[]> {
  return {
    findMismatch(value) {
      if (!Array.isArray(value)) return ' is not a list';
      for (let index = 0; index < value.length; index++) {
        const mismatch = item.findMismatch(value[index]);
        if (mismatch !== undefined) return `[${index}]${mismatch}`;
      }
      return undefined;
    },
    describe: (path) => [`${path}: a list`, ...item.describe(`${path}[]`)],
  };
}

/** An object with arbitrary keys. */
function map<Item>(item: Schema<Item>): Schema<Readonly<Record<string, Item>>> {
  return {
    findMismatch(value) {
      if (!isRecord(value)) return ' is not an object';
      for (const [key, entry] of Object.entries(value)) {
        const mismatch = item.findMismatch(entry);
        if (mismatch !== undefined) return `[${JSON.stringify(key)}]${mismatch}`;
      }
      return undefined;
    },
    describe: (path) => [`${path}: an object`, ...item.describe(`${path}.*`)],
  };
}

type Fields<Value> = { readonly [Name in keyof Required<Value>]: Schema<Value[Name]> };

function withFields<Value>(
  description: string,
  matches: (value: unknown) => boolean,
  fields: object,
): Schema<Value> {
  const entries = Object.entries(fields) as readonly [string, Schema<unknown>][];
  return {
    findMismatch(value) {
      if (!matches(value)) return ` is not ${description}`;
      for (const entry of entries) {
        const mismatch = entry[1].findMismatch((value as Record<string, unknown>)[entry[0]]);
        if (mismatch !== undefined) return `.${entry[0]}${mismatch}`;
      }
      return undefined;
    },
    describe: (path) => [
      `${path}: ${description}`,
      ...entries.flatMap(([name, field]) => field.describe(`${path}.${name}`)),
    ],
  };
}

function object<Value>(fields: Fields<Value>): Schema<Value> {
  return withFields('an object', isRecord, fields);
}

function tuple<Value extends readonly unknown[]>(
  ...items: { [At in keyof Value]: Schema<Value[At]> }
): Schema<Value> {
  return withFields('a list', Array.isArray, items);
}

/** The parts from which schemas are built. */
export const stored = {
  text: leaf<string>('a string', (value) => typeof value === 'string'),
  number: leaf<number>('a number', (value) => typeof value === 'number'),
  flag: leaf<boolean>('a boolean', (value) => typeof value === 'boolean'),
  null: leaf<null>('null', (value) => value === null),
  /** Accepts any value, for a part that another parser validates. */
  anything: leaf<unknown>('anything', () => true),
  ip: textThat<IpAddress>('an IP address', (text) => isIP(text) !== 0),
  /** Accepts any string, for a union of names that may grow and that the reader only prints or passes on. */
  name: <Value extends string>(): Schema<Value> => textThat('a string', () => true),
  textThat,
  oneOf,
  optional,
  either,
  list,
  map,
  object,
  tuple,
};
