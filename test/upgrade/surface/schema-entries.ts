/** A JSON Schema as entries of a surface, one for each field. */
import type { Entry, Facts } from './surface.ts';

export interface Schema {
  readonly [keyword: string]: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly prefixItems?: readonly Schema[];
  readonly additionalProperties?: Schema | boolean;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
}

const prose = ['description', 'title', '$schema', 'examples'];

/** Every keyword that is not prose becomes a fact, so one that this file does not know is still compared. */
export function schemaEntries(name: string, schema: Schema): Entry[] {
  const {
    properties = {},
    items,
    prefixItems = [],
    additionalProperties,
    anyOf,
    oneOf,
    ...keywords
  } = schema;
  const isMap = typeof additionalProperties === 'object';
  // Every string matches a form that only limits numbers.
  const isVoid =
    'type' in keywords &&
    keywords.type === 'string' &&
    anyOf?.some((form) => Object.keys(form).join() === 'maximum');
  const forms = (isVoid === true ? [] : (anyOf ?? oneOf ?? [])).map((form) => schemaEntries(name, form));
  const facts = {
    ...mergeForms(forms.map(([own]) => own?.[1] ?? {})),
    ...factsOf(keywords),
    ...(additionalProperties === false && { closed: true }),
  };
  const fields = Map.groupBy(
    forms.flatMap((entries) => entries.slice(1)),
    ([field]) => field,
  );
  return [
    [name, facts],
    ...[...fields].map(([field, entries]): Entry => [field, mergeForms(entries.map(([, one]) => one))]),
    ...Object.entries(properties).flatMap(([key, field]) => schemaEntries(`${name}.${key}`, field)),
    ...prefixItems.flatMap((item, index) => schemaEntries(`${name}[${index}]`, item)),
    ...(items ? schemaEntries(`${name}[]`, items) : []),
    ...(isMap ? schemaEntries(`${name}{}`, additionalProperties) : []),
  ];
}

function factsOf(keywords: Facts): Facts {
  const facts = Object.entries(keywords).flatMap(([keyword, value]): [string, unknown][] => {
    if (prose.includes(keyword)) return [];
    if (keyword === 'type') return [['type', [value].flat()]];
    if (keyword === 'const') return [['enum', [value]]];
    if (keyword === 'default') return [['default', withoutMessages(value)]];
    if (keyword === 'x-kubernetes-validations')
      return [['rules', (value as { rule: string }[]).map(({ rule }) => rule.replaceAll(/\s+/g, ' '))]];
    return [[keyword.replace('x-kubernetes-', ''), value]];
  });
  return Object.fromEntries(facts);
}

/** The default of a status has a condition with a message. */
function withoutMessages(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value, (key, part: unknown) => (key === 'message' ? undefined : part)));
}

/** Of a field with several forms: all of their types and values, and what each of them requires. */
function mergeForms(forms: readonly Facts[]): Facts {
  const merged: Record<string, unknown> = Object.assign({}, ...forms);
  const listsOf = (fact: string): unknown[][] =>
    forms.map((form) => (form[fact] as unknown[] | undefined) ?? []);
  for (const fact of ['type', 'enum']) if (fact in merged) merged[fact] = [...new Set(listsOf(fact).flat())];
  if ('required' in merged)
    merged['required'] = listsOf('required').reduce((all, one) => all.filter((key) => one.includes(key)));
  return merged;
}
