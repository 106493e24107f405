import { kindDescriptions, type KindDescription } from './kinds.ts';
import { apiGroup, apiVersion } from './schema/metadata.ts';
import { openApiSchema, withCelRules, type OpenApiSchema } from './schema/open-api.ts';
import type { PrinterColumn } from './printer-columns.ts';
import { withDescribedDefaults, withoutDefaultsInLists } from './schema/described-defaults.ts';
import { statusOpenApi } from './schema/status-open-api.ts';
import { withForeignKeywordHints } from './schema/related-keywords.ts';

/** The part of apiextensions.k8s.io/v1 CustomResourceDefinition that we use. */
export interface CustomResourceDefinition {
  readonly apiVersion: 'apiextensions.k8s.io/v1';
  readonly kind: 'CustomResourceDefinition';
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly group: string;
    readonly names: {
      readonly kind: string;
      readonly listKind: string;
      readonly plural: string;
      readonly singular: string;
      readonly shortNames: readonly string[];
      readonly categories: readonly string[];
    };
    readonly scope: 'Namespaced' | 'Cluster';
    readonly versions: readonly {
      readonly name: string;
      readonly served: true;
      readonly storage: true;
      readonly schema: { readonly openAPIV3Schema: OpenApiSchema };
      readonly subresources?: { readonly status: Readonly<Record<string, never>> };
      readonly additionalPrinterColumns: readonly PrinterColumn[];
      readonly selectableFields?: readonly { readonly jsonPath: string }[];
    }[];
  };
}

/** Returns one CRD per kind, with the structure, limits and defaults of its schema and its validation rules as CEL. */
export function customResourceDefinitions(): readonly CustomResourceDefinition[] {
  return kindDescriptions.map(customResourceDefinition);
}

function customResourceDefinition(description: KindDescription): CustomResourceDefinition {
  const {
    kind,
    plural,
    singular,
    shortName,
    scope,
    columns,
    selectableFields,
    isInternal = false,
  } = description;
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${apiGroup}` },
    spec: {
      group: apiGroup,
      names: {
        kind,
        listKind: `${kind}List`,
        plural,
        singular,
        shortNames: [shortName],
        // Backups use `kubectl get lvs`, so every kind is in that category. `lvs-tenant` has only the kinds that
        // tenants may list.
        categories: ['lvs', scope === 'Namespaced' && !isInternal ? 'lvs-tenant' : 'lvs-admin'],
      },
      scope,
      versions: [
        {
          name: apiVersion.slice(apiGroup.length + 1),
          served: true,
          storage: true,
          schema: { openAPIV3Schema: objectSchema(description) },
          ...(description.status === undefined ? {} : { subresources: { status: {} } }),
          additionalPrinterColumns: columns,
          ...(selectableFields.length === 0
            ? {}
            : { selectableFields: selectableFields.map((jsonPath) => ({ jsonPath })) }),
        },
      ],
    },
  };
}

function objectSchema({
  kind,
  purpose,
  isInternal = false,
  spec,
  status,
  rules,
}: KindDescription): OpenApiSchema {
  const specSchema = withForeignKeywordHints(openApiSchema(spec, { keepsFormatDescriptions: false }), kind);
  const schema: OpenApiSchema = {
    description: purpose,
    type: 'object',
    properties: {
      apiVersion: { description: `API group and version: ${apiVersion}.`, type: 'string' },
      kind: { description: `Kind of the object: ${kind}.`, type: 'string' },
      // The API server defines metadata itself, and rejects a CRD that specifies more than its type.
      metadata: { type: 'object' },
      spec: {
        description: isInternal ? `Contents of the ${kind}.` : `Desired state of the ${kind}.`,
        ...withoutDefaultsInLists(withDescribedDefaults(specSchema)),
      },
      ...(status === undefined ? {} : { status: statusOpenApi(status, { keepsFormatDescriptions: false }) }),
    },
    ...(specSchema.default === undefined ? { required: ['spec'] } : {}),
  };
  return withCelRules(
    schema,
    rules.flatMap(({ cel }) => cel),
  );
}
