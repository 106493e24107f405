/** Which promises of a release a later surface breaks. */
import { isDeepStrictEqual } from 'node:util';
import type { Facts, Surface } from './surface.ts';

export interface Break {
  /** `ENTRY` for an entry that is gone, `ENTRY: FACT` for one that has changed. */
  readonly id: string;
  readonly detail: string;
}

type IsKept = (before: unknown, now: unknown) => boolean;

const listOf = (value: unknown): readonly unknown[] => (value as unknown[] | undefined) ?? [];
const keepsAll: IsKept = (before, now) => listOf(before).every((one) => listOf(now).includes(one));
const addsNone: IsKept = (before, now) => keepsAll(now, before);
/** For what restricts a field: it may go away, and must not appear. */
const limit =
  (isKept: IsKept): IsKept =>
  (before, now) =>
    now === undefined || (before !== undefined && isKept(before, now));
const atMost = limit((before, now) => Number(now) <= Number(before));
const atLeast = limit((before, now) => Number(now) >= Number(before));
const sameOrGone = limit(isDeepStrictEqual);
const sameOrNew: IsKept = (before, now) => before === undefined || isDeepStrictEqual(before, now);

/** A fact that is not here must stay equal. */
const rules: Readonly<Record<string, IsKept>> = {
  type: limit((before, now) =>
    keepsAll(before, [...listOf(now), ...(listOf(now).includes('number') ? ['integer'] : [])]),
  ),
  enum: limit(keepsAll),
  minimum: atMost,
  minLength: atMost,
  minItems: atMost,
  minProperties: atMost,
  maximum: atLeast,
  maxLength: atLeast,
  maxItems: atLeast,
  maxProperties: atLeast,
  pattern: sameOrGone,
  format: sameOrGone,
  closed: sameOrGone,
  uniqueItems: sameOrGone,
  required: addsNone,
  rules: addsNone,
  default: sameOrNew,
  short: sameOrNew,
  labels: keepsAll,
  // A row has no buckets where another folder counts the histogram.
  buckets: (before, now) => now === undefined || keepsAll(before, now),
  categories: keepsAll,
  shortNames: keepsAll,
  subresources: keepsAll,
  selectableFields: keepsAll,
};

/** A reader breaks on a type that it has never seen, where a writer breaks on one that is gone. */
const outputRules: Readonly<Record<string, IsKept>> = {
  ...rules,
  type: addsNone,
  enum: (before, now) => now === undefined || keepsAll(before, now),
};

export function findBreaks(release: Surface, today: Surface): Break[] {
  return Object.entries(release).flatMap(([name, before]): Break[] => {
    const now = today[name];
    if (now !== undefined)
      return compareFacts(name, before, withoutRulesOfNewFields(name, now, release, today));
    const parent = name.replace(/(?:\.[^.[{]+|\[\d*\]|\{\}| --[\w-]+)$/, '');
    const isParentGone = parent !== name && parent in release && !(parent in today);
    return isParentGone ? [] : [{ id: name, detail: 'is gone' }];
  });
}

function compareFacts(name: string, before: Facts, now: Facts): Break[] {
  const table = name.startsWith('output ') ? outputRules : rules;
  return Object.keys({ ...before, ...now })
    .filter((fact) => !(table[fact] ?? isDeepStrictEqual)(before[fact], now[fact]))
    .map((fact) => ({ id: `${name}: ${fact}`, detail: describeChange(before[fact], now[fact]) }));
}

function describeChange(before: unknown, now: unknown): string {
  const show = (value: unknown, other: unknown): string =>
    JSON.stringify(
      Array.isArray(value) && Array.isArray(other) ? value.filter((one) => !other.includes(one)) : value,
    ) ?? 'nothing';
  return `${show(before, now)} became ${show(now, before)}`;
}

/** A CEL rule about a field that the release did not have is taken to leave the objects of that release alone. */
function withoutRulesOfNewFields(name: string, facts: Facts, release: Surface, today: Surface): Facts {
  if (facts['rules'] === undefined) return facts;
  const isNew = (field: string): boolean => field in today && !(field in release);
  const isAboutNewField = (rule: unknown): boolean =>
    [...String(rule).matchAll(/(?<=\bself)(?:\.\w+)+/g)].some(([fields]) => isNew(name + fields)) ||
    [
      ...String(rule).matchAll(/\bself((?:\.\w+)+)\.(?:exists|all)\((\w+), !?has\(\2(\.\w+)\)(?:\)| \|\|)/g),
    ].some(([, list, , field]) => isNew(`${name}${list}[]${field}`));
  return { ...facts, rules: listOf(facts['rules']).filter((rule) => !isAboutNewField(rule)) };
}

/** Whether an ID of exceptions.ts names this break. */
export function covers(exception: string, { id }: Pick<Break, 'id'>): boolean {
  const parts = exception.split('*').map((part) => part.replaceAll(/[^\w ]/g, '\\$&'));
  return new RegExp(`^${parts.join('[^:]*')}$`).test(id);
}
