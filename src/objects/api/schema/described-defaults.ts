import type { OpenApiSchema } from './open-api.ts';

/**
 * Appends limits and defaults to the field descriptions, because `kubectl explain` shows only types and descriptions.
 */
export function withDescribedDefaults(schema: OpenApiSchema): OpenApiSchema {
  const { properties, items, description } = schema;
  const descriptionParts = [description ?? '', limitsOf(schema), defaultOf(schema)].filter(
    (part) => part !== '',
  );
  return {
    ...schema,
    ...(description === undefined ? {} : { description: descriptionParts.join(' ') }),
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([name, child]) => [name, withDescribedDefaults(child)]),
          ),
        }),
    ...(items === undefined ? {} : { items: withDescribedDefaults(items) }),
  };
}

/**
 * Removes the defaults inside lists. The API server would write them into the entries that users wrote, and tools that
 * compare whole lists (kubectl apply, Argo CD) would report a permanent difference. Our parsers apply these defaults.
 */
export function withoutDefaultsInLists(schema: OpenApiSchema, isInList = false): OpenApiSchema {
  const { properties, items } = schema;
  const keptEntries = Object.entries(schema).filter(([key]) => key !== 'default' || !isInList);
  return {
    ...(Object.fromEntries(keptEntries) as unknown as OpenApiSchema),
    ...(properties === undefined
      ? {}
      : {
          properties: Object.fromEntries(
            Object.entries(properties).map(([name, child]) => [
              name,
              withoutDefaultsInLists(child, isInList),
            ]),
          ),
        }),
    ...(items === undefined ? {} : { items: withoutDefaultsInLists(items, true) }),
  };
}

function limitsOf({ minimum, maximum, minItems = 0, maxItems }: OpenApiSchema): string {
  if (minimum !== undefined && maximum !== undefined) return `Range: ${minimum} to ${maximum}.`;
  if (maxItems === undefined) return '';
  return minItems === 0 ? `At most ${maxItems} entries.` : `From ${minItems} to ${maxItems} entries.`;
}

/**
 * Returns the sentence that states the default of a field. Objects and lists get none: each field of an object states
 * its own default, and the description of a list explains what an empty one means.
 */
function defaultOf({ default: value }: OpenApiSchema): string {
  return typeof value === 'object' || value === undefined
    ? ''
    : `Default: ${JSON.stringify(value).replaceAll('"', '')}.`;
}
