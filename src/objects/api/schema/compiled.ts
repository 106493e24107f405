import * as z from 'zod';

/** Compiling takes milliseconds, which a command that reads a few objects would never get back. */
const usesBeforeCompiling = 50;

const known = new WeakMap<z.ZodType, z.ZodType | number>();

/**
 * Returns a schema with the same results, which is one generated function once it is used often. zod leaves invalid
 * input to the original schema, so the messages are the same too.
 */
export function compiled<Schema extends z.ZodType>(schema: Schema): Schema {
  const state = known.get(schema) ?? 0;
  if (typeof state !== 'number') return state as Schema;
  known.set(schema, state < usesBeforeCompiling ? state + 1 : z.compile(schema));
  return schema;
}
