import type * as z from 'zod';
import { fields, label, list, objectName } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { NamespacedMetadata } from '../schema/metadata.ts';
import { apiGroupSchema, kindSchema, type gatewayApiVersion } from './gateway.ts';

export const referenceGrantSpecSchema = fields({
  from: list(fields({ group: apiGroupSchema(), kind: kindSchema(), namespace: label('a namespace') }), 1, 16),
  to: list(
    fields({ group: apiGroupSchema(), kind: kindSchema(), name: objectName('a name').optional() }),
    1,
    16,
  ),
});

/** Lets routes or Gateways in other namespaces use the backends or Secrets in the namespace of the grant. */
export interface ReferenceGrantResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'ReferenceGrant';
  readonly metadata: NamespacedMetadata;
  readonly spec: Immutable<z.output<typeof referenceGrantSpecSchema>>;
}
