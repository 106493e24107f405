import * as z from 'zod';

/** Compiling a schema takes milliseconds, which does not pay off for a command that reads only a few objects. */
const usesBeforeCompiling = 50;

const compiledOrUseCount = new WeakMap<z.ZodType, z.ZodType | number>();

/**
 * Returns a faster equivalent of a schema once it has been used often: zod compiles it into one generated function. For
 * invalid input, that function falls back on the original schema, so the messages are the same.
 */
export function compileIfFrequent<Schema extends z.ZodType>(schema: Schema): Schema {
  const state = compiledOrUseCount.get(schema) ?? 0;
  if (typeof state !== 'number') return state as Schema;
  compiledOrUseCount.set(schema, state < usesBeforeCompiling ? state + 1 : z.compile(schema));
  return schema;
}
