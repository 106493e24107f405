import type * as z from 'zod';
import { fields, flag, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { Metadata, apiVersion } from '../schema/metadata.ts';
import type { ResourceRule } from '../schema/problem.ts';

/** The length limit of `maintenance.reason`, in characters. Conditions and /readyz include the reason. */
const maxReasonLength = 256;

/** The spec only puts a director into maintenance. All else follows from its node and from the other objects. */
export const directorSpecSchema = fields({
  maintenance: fields({
    drain: flag().describe(
      'If true, the director accepts no new connections. All its real servers get weight 0, open connections ' +
        'continue, and /readyz returns 503.',
    ),
    reason: text(
      'a line of text without spaces at its ends',
      /^[^ \p{Cc}](\P{Cc}*[^ \p{Cc}])?$/u,
      maxReasonLength,
    )
      .optional()
      .describe(
        'Reason for the maintenance. It is public: /readyz shows it to every client that can reach the node.',
      ),
  })
    .optional()
    .describe('Puts the director into maintenance. Remove it to end the maintenance.'),
});

export type DirectorSpec = Immutable<z.output<typeof directorSpecSchema>>;
export type DirectorMaintenance = NonNullable<DirectorSpec['maintenance']>;

const reasonWithoutDrainMessage = 'needs drain: true; remove it or set drain: true';

/** Validation rules that the Director schema cannot express. Paths are relative to the object. */
export const directorRules: readonly ResourceRule<DirectorSpec>[] = [
  {
    name: 'ReasonWithoutDrain',
    guarantee: 'maintenance.reason requires maintenance.drain to be true.',
    violations: ({ maintenance }) =>
      maintenance?.reason !== undefined && !maintenance.drain
        ? [{ path: ['spec', 'maintenance', 'reason'], message: reasonWithoutDrainMessage }]
        : [],
    cel: [
      {
        at: ['spec', 'maintenance'],
        rule: 'self.drain || !has(self.reason)',
        message: reasonWithoutDrainMessage,
        fieldPath: '.reason',
      },
    ],
  },
];

/** A cluster-scoped object that each director creates for itself and names after its node. */
export interface DirectorResource {
  readonly apiVersion: typeof apiVersion;
  readonly kind: 'Director';
  readonly metadata: Metadata;
  readonly spec: DirectorSpec;
  readonly status?: Readonly<Record<string, unknown>>;
}
