import {
  directorConfigurationRules,
  directorConfigurationSchema,
} from './director/director-configuration.ts';
import { kindDescriptions } from './kinds.ts';
import { openApiSchema, type OpenApiSchema } from './schema/open-api.ts';
import { statusOpenApi } from './schema/status-open-api.ts';

/** The reference documentation of one kind. */
export interface KindReference {
  readonly kind: string;
  readonly purpose: string;
  /** Undefined if the kind is a file on a node and not a cluster object. */
  readonly resource:
    | {
        readonly plural: string;
        readonly shortName: string;
        readonly scope: 'Namespaced' | 'Cluster';
      }
    | undefined;
  /** Whether the operator writes the kind for its own use. */
  readonly isInternal: boolean;
  /**
   * The fields of the kind, below `spec` if it has one. The schema of a string describes its format in our extension
   * `x-lvs-form`.
   */
  readonly schema: OpenApiSchema;
  /** The schema of the status, or undefined if the kind has none. */
  readonly status: OpenApiSchema | undefined;
  /**
   * The validation rules. `guarantee` says what holds for every valid object, and `directorOnlyCheck` what the API server
   * cannot check.
   */
  readonly rules: readonly {
    readonly name: string;
    readonly guarantee: string;
    readonly directorOnlyCheck?: string;
  }[];
}

/** Returns all kinds, in the order in which users encounter them. */
export function kindReferences(): readonly KindReference[] {
  return [
    ...kindDescriptions.map(
      ({ kind, purpose, plural, shortName, scope, isInternal, spec, status, rules }) => ({
        kind,
        purpose,
        resource: { plural, shortName, scope },
        isInternal: isInternal ?? false,
        schema: openApiSchema(spec, { keepsFormatDescriptions: true }),
        status: status && statusOpenApi(status, { keepsFormatDescriptions: true }),
        rules,
      }),
    ),
    {
      kind: 'DirectorConfiguration',
      purpose:
        'The DirectorConfiguration holds the settings of one node. It is a file that the director reads at ' +
        'startup. Without the file, every field has its default.',
      resource: undefined,
      isInternal: false,
      status: undefined,
      schema: openApiSchema(directorConfigurationSchema, { keepsFormatDescriptions: true }),
      rules: directorConfigurationRules,
    },
  ];
}
