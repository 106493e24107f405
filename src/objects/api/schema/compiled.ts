import * as z from 'zod';

/** Compiling a schema takes milliseconds, which does not pay off for a command that reads only a few objects. */
const usesBeforeCompiling = 50;
/** A schema with health checks becomes 150 to 300 kB of code, which costs as much as it saves in so many uses. */
const usesBeforeCompilingLarge = 3000;

const compiledOrUsesLeft = new WeakMap<z.ZodType, z.ZodType | number>();

/**
 * Returns a faster equivalent of a schema once it has been used often: zod compiles it into one generated function. For
 * invalid input, that function falls back on the original schema, so the messages are the same.
 */
export function compileIfFrequent<Schema extends z.ZodType>(schema: Schema): Schema {
  const state = compiledOrUsesLeft.get(schema) ?? usesBeforeCompiling;
  if (typeof state !== 'number') return state as Schema;
  compiledOrUsesLeft.set(schema, state > 0 ? state - 1 : z.compile(schema));
  return schema;
}

/** Makes `compileIfFrequent` wait longer with this schema. Call it before the first use. */
export function markAsLarge(schema: z.ZodType): void {
  compiledOrUsesLeft.set(schema, usesBeforeCompilingLarge);
}
