import type * as z from 'zod';
import { isRecord, type Reason } from '#base';
import { compileIfFrequent } from './compiled.ts';
import type { Condition } from './conditions.ts';
import { choice, integer, keyedList, lenientFields, text, timestamp, freeText } from './fields.ts';
import type { Immutable } from './immutable.ts';

/** The building blocks of statuses, which the operator writes and reads back leniently. */

/** Every limit is that of metav1.Condition. */
const conditionSchema = lenientFields({
  type: text('a type of condition', /^[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$/, 316).describe(
    'Type of the condition, such as Ready.',
  ),
  status: choice(['True', 'False', 'Unknown']).describe('Status of the condition.'),
  reason: asReason(text('a word in CamelCase', /^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$/, 1024)).describe(
    'Machine-readable reason in CamelCase.',
  ),
  message: freeText('a sentence', 32768).describe('Human-readable explanation.'),
  lastTransitionTime: timestamp().describe('Time when the status of the condition last changed.'),
  observedGeneration: count().optional().describe('Generation of the spec that this condition describes.'),
});

conditionSchema satisfies z.ZodType<Condition>;

/**
 * Types a string as a `Reason` without checking it against the table of reasons in `base`. Another release may have
 * written a reason that this one does not know; it is passed on, and has no remedy.
 */
export function asReason(schema: z.ZodType<string>): z.ZodType<Reason> {
  return schema as z.ZodType<Reason>;
}

/** A non-negative integer. */
export function count() {
  return integer(0, Number.MAX_SAFE_INTEGER);
}

/**
 * The schema of a Kubernetes resource version. It is opaque to users and never `null`. We compare versions as numbers,
 * which Kubernetes allows since 1.35 (KEP-5504).
 */
export function resourceVersion() {
  return text('a resource version', /^\d{1,64}$/, 64).optional();
}

/**
 * The fields that every status has.
 * @param conditions the condition types, and what each means when it is True.
 */
export function commonStatus(conditions: Readonly<Record<string, string>>) {
  const meanings = Object.entries(conditions).map(([type, meaning]) => `${type}: ${meaning}.`);
  return {
    observedGeneration: count()
      .optional()
      .describe(
        'Generation of the spec that this status describes. If metadata.generation is higher, the latest change ' +
          'has not been reconciled yet.',
      ),
    conditions: keyedList(conditionSchema, ['type'], 0, 32)
      .optional()
      .describe(`Conditions of the object, one for each type. ${meanings.join(' ')}`),
  };
}

type ListKeys<Fields> = {
  [Key in keyof Fields]-?: NonNullable<Fields[Key]> extends readonly unknown[] ? Key : never;
}[keyof Fields];

/** A parsed status. Its lists are always present, though possibly empty. Other fields are present only if known. */
export type StatusOf<Schema extends z.ZodObject> = Immutable<
  { [Key in ListKeys<z.output<Schema>>]-?: NonNullable<z.output<Schema>[Key]> } & Omit<
    z.output<Schema>,
    ListKeys<z.output<Schema>>
  >
>;

/**
 * Reads a status that any client may have written. Malformed fields and list entries are omitted. Unknown fields belong
 * to another version and are ignored.
 */
export function readStatus<Schema extends z.ZodObject>(schema: Schema, status: unknown): StatusOf<Schema> {
  const result: Record<string, unknown> = {};
  for (const [name, field] of Object.entries<z.ZodType>(schema.shape)) {
    const value = isRecord(status) && Object.hasOwn(status, name) ? status[name] : undefined;
    // `instanceof` is slow for zod's classes.
    const innerSchema = field.type === 'optional' ? (field as z.ZodOptional<z.ZodType>).unwrap() : field;
    if (innerSchema.type === 'array') {
      const { element } = innerSchema as z.ZodArray<z.ZodType>;
      result[name] = Array.isArray(value) ? value.flatMap((entry) => parseOrSkip(element, entry)) : [];
    } else {
      const [parsedValue] = value === undefined ? [] : parseOrSkip(innerSchema, value);
      if (parsedValue !== undefined) result[name] = parsedValue;
    }
  }
  return result as StatusOf<Schema>;
}

function parseOrSkip(schema: z.ZodType, value: unknown): unknown[] {
  const result = compileIfFrequent(schema).safeParse(value);
  return result.success ? [result.data] : [];
}

/** The conditions by which tools that wait (kstatus) tell an object in progress from a failed one. */
export const progressConditionTypes = {
  Reconciling: 'the object is not ready, and may still become so by itself. Present only while true',
  Stalled: 'the object needs a correction by a user. Present only while true',
} as const;
