import { foreignKeywords } from './foreign-keywords.ts';
import type { OpenApiSchema } from './open-api.ts';

/** Pods still need these settings beside our fields, so no description may suggest that our fields replace them. */
const settingsOfPods: ReadonlySet<string> = new Set([
  'readinessProbe',
  'livenessProbe',
  'terminationGracePeriodSeconds',
]);

/**
 * Adds the related keywords of Kubernetes and MetalLB to the descriptions of our fields. The API server rejects those
 * keywords without a hint, so users search `kubectl explain` for them.
 */
export function withForeignKeywordHints(schema: OpenApiSchema, kind: string, path = 'spec'): OpenApiSchema {
  const { description, properties, items } = schema;
  const fieldNames = [`${path} of a ${kind}`, `${path} of an ${kind}`, path.replace(/^spec\./, '')];
  const mentions = ['Kubernetes', 'MetalLB'].flatMap((program) => {
    const words = Object.entries(foreignKeywords[program] ?? {}).flatMap(([word, field]) =>
      fieldNames.includes(field) && !path.endsWith(`.${word}`) && !settingsOfPods.has(word) ? word : [],
    );
    return words.length === 0 ? [] : `Related in ${program}: ${words.join(', ')}.`;
  });
  const fields = Object.entries(properties ?? {}).map(
    ([name, field]) => [name, withForeignKeywordHints(field, kind, `${path}.${name}`)] as const,
  );
  return {
    ...schema,
    ...(mentions.length > 0 && { description: [description, ...mentions].join(' ') }),
    ...(properties && { properties: Object.fromEntries(fields) }),
    ...(items && { items: withForeignKeywordHints(items, kind, `${path}[]`) }),
  };
}
