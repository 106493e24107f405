import { duplicateViolations, duplicateSpellingNote } from '../schema/duplicates.ts';
import { portNameRules } from '../schema/port-name-rules.ts';
import type { ResourceRule } from '../schema/problem.ts';
import type { RealServerSliceSpec } from './real-server-slice.ts';

const portNameMessage =
  'is required when there are several ports: it names the virtual port that this one serves';

const drainingOnlyFields = ['deadline', 'lastResort'] as const;
const drainingOnlyMessage = 'applies to phase Draining only; remove it';

/** Validation rules that the RealServerSlice schema cannot express. Paths are relative to the object. */
export const realServerSliceRules: readonly ResourceRule<RealServerSliceSpec>[] = [
  {
    name: 'DuplicateEndpoint',
    guarantee: 'Addresses are unique.',
    violations: ({ endpoints }) =>
      duplicateViolations(endpoints, ({ address }) => address, ['spec', 'endpoints'], 'address'),
    cel: [],
    directorOnlyCheck: duplicateSpellingNote,
  },
  {
    name: 'OnlyWhileDraining',
    guarantee: 'deadline and lastResort are valid only for a draining endpoint.',
    violations: ({ endpoints }) =>
      endpoints.flatMap((endpoint, index) =>
        drainingOnlyFields
          .filter((field) => endpoint[field] !== undefined && endpoint.phase !== 'Draining')
          .map((field) => ({ path: ['spec', 'endpoints', index, field], message: drainingOnlyMessage })),
      ),
    cel: drainingOnlyFields.map((field) => ({
      at: ['spec', 'endpoints', '[]'],
      rule: `!has(self.${field}) || self.phase == 'Draining'`,
      message: drainingOnlyMessage,
      fieldPath: `.${field}`,
      reason: 'FieldValueForbidden',
    })),
  },
  ...portNameRules(portNameMessage),
];
