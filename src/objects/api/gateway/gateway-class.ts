import * as z from 'zod';
import { fields, label, objectName, text } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { Metadata } from '../schema/metadata.ts';
import { apiGroupSchema, kindSchema, type gatewayApiVersion } from './gateway.ts';

export const gatewayClassSpecSchema = fields({
  controllerName: text('the name of a controller', /^\S+$/, 253),
  description: z.string({ error: () => 'must be text' }).optional(),
  parametersRef: fields({
    group: apiGroupSchema(),
    kind: kindSchema(),
    namespace: label('a namespace').optional(),
    name: objectName('a name'),
  }).optional(),
});

/** In manifest files, a GatewayClass gives its Gateways a default BalancingPolicy. */
export interface GatewayClassResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'GatewayClass';
  readonly metadata: Metadata;
  readonly spec: Immutable<z.output<typeof gatewayClassSpecSchema>>;
}

export const namespaceSpecSchema = fields({ finalizers: z.unknown().optional() }).prefault({});

/** In manifest files, a Namespace is needed only for its labels, which a listener can select. */
export interface NamespaceResource {
  readonly apiVersion: 'v1';
  readonly kind: 'Namespace';
  readonly metadata: Metadata;
  readonly spec: object;
}
