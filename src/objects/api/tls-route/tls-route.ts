import type * as z from 'zod';
import type { gatewayApiVersion } from '../gateway/gateway.ts';
import { anyHostName } from '../gateway/host-names.ts';
import {
  backendFields,
  gatewayParentSchema,
  groupMismatchIssue,
  isGroupMatchingKind,
} from '../http-route/http-route.ts';
import { fields, list, objectName } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { NamespacedMetadata } from '../schema/metadata.ts';

const maxBackendRefs = 16;

export const tlsRouteSpecSchema = fields({
  parentRefs: list(gatewayParentSchema, 1, 32),
  /** Only v1alpha2 lets a route omit hostnames. The route then inherits them from its listener. */
  hostnames: list(anyHostName(), 0, 1024).default([]),
  rules: list(
    fields({
      name: objectName('a name').optional(),
      backendRefs: list(
        fields(backendFields).refine(isGroupMatchingKind, groupMismatchIssue),
        1,
        maxBackendRefs,
      ),
    }),
    1,
    1,
  ),
});

export type TlsRouteSpec = Immutable<z.output<typeof tlsRouteSpecSchema>>;

/** Routes the connections of a Gateway to RealServers by SNI. */
export interface TlsRouteResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'TLSRoute';
  readonly metadata: NamespacedMetadata;
  readonly spec: TlsRouteSpec;
  readonly status?: Readonly<Record<string, unknown>>;
}
