import * as z from 'zod';
import { memoize } from '#base';
import type { gatewayApiVersion } from '../gateway/gateway.ts';
import { choice, fields, list, objectName, text, freeText } from '../schema/fields.ts';
import type { Immutable } from '../schema/immutable.ts';
import type { NamespacedMetadata } from '../schema/metadata.ts';
import {
  backendFields,
  checkByMatchType,
  groupMismatchIssue,
  isGroupMatchingKind,
  headerFilterSchema,
  headerMatches,
  matchList,
  matchType,
  maxRouteListLength,
  routeFields,
  unsupportedFilters,
  unsupportedRuleFields,
  type HttpRouteMatch,
  type RequestRoute,
} from './http-route.ts';

const serviceName = text(
  'the name of a service with its package, such as shop.Cart',
  /^\.?[A-Za-z_][A-Za-z_0-9]*(\.[A-Za-z_][A-Za-z_0-9]*)*$/,
  1024,
);
const methodName = text('the name of a method', /^[A-Za-z_][A-Za-z_0-9]*$/, 1024);
const nameOrPattern = () => freeText('a name or a regular expression', 1024).optional();

const matchSchema = fields({
  method: fields({ type: matchType(), service: nameOrPattern(), method: nameOrPattern() })
    .superRefine(checkByMatchType('service', serviceName))
    .superRefine(checkByMatchType('method', methodName))
    .refine(
      ({ service, method }) => service !== undefined || method !== undefined,
      'must have a service or a method',
    )
    .optional(),
  headers: headerMatches(),
});

const filters = () =>
  list(
    fields(
      {
        type: choice(['RequestHeaderModifier', 'ResponseHeaderModifier']),
        requestHeaderModifier: headerFilterSchema.optional(),
        responseHeaderModifier: headerFilterSchema.optional(),
      },
      unsupportedFilters,
    ),
    0,
    maxRouteListLength,
  ).default([]);

function ruleSchema<Backend extends z.ZodType>(backend: Backend) {
  return fields(
    {
      name: objectName('a name').optional(),
      matches: matchList(matchSchema),
      filters: filters(),
      backendRefs: list(backend, 0, maxRouteListLength).default([]),
    },
    unsupportedRuleFields,
  );
}

/** Parses a rule into its HTTP equivalent, without the targets of its backendRefs. */
export const grpcRuleSchema = ruleSchema(
  z.object({ weight: backendFields.weight, filters: filters() }),
).transform(asHttpRule);

export const grpcRouteSpecSchema = fields({
  ...routeFields,
  rules: list(
    ruleSchema(
      fields({ ...backendFields, filters: filters() }).refine(isGroupMatchingKind, groupMismatchIssue),
    ),
    1,
    maxRouteListLength,
  ).prefault([{}]),
});

export type GrpcRouteSpec = Immutable<z.output<typeof grpcRouteSpecSchema>>;
type GrpcRouteMatch = Immutable<z.output<typeof matchSchema>>;

/** Routes gRPC calls to RealServers by service, method and headers. */
export interface GrpcRouteResource {
  readonly apiVersion: typeof gatewayApiVersion;
  readonly kind: 'GRPCRoute';
  readonly metadata: NamespacedMetadata;
  readonly spec: GrpcRouteSpec;
  readonly status?: Readonly<Record<string, unknown>>;
}

/**
 * Converts a GRPCRoute to its HTTP equivalent, in which a call is a POST to `/SERVICE/METHOD`. An unchanged route
 * keeps its identity, by which an L7 switch finds what has changed.
 */
export const toRequestRoute = memoize((route: GrpcRouteResource): RequestRoute => ({
  ...route,
  spec: { ...route.spec, rules: route.spec.rules.map(asHttpRule) },
}));

export function asHttpRule<Rule extends { readonly matches: readonly GrpcRouteMatch[] }>(
  rule: Rule,
): Omit<Rule, 'matches'> & { readonly matches: readonly HttpRouteMatch[] } {
  return {
    ...rule,
    matches: rule.matches.map(({ method, headers }) => ({
      ...asHttpMatch(method),
      headers,
      queryParams: [],
    })),
  };
}

/**
 * Converts a method match to a path match. What no exact path or prefix can express goes into `call`, as patterns for
 * the gRPC service and method.
 */
function asHttpMatch(methodMatch: GrpcRouteMatch['method']): Pick<HttpRouteMatch, 'path' | 'call'> {
  const anyPath = { type: 'PathPrefix', value: '/' } as const;
  if (methodMatch === undefined) return { path: anyPath };
  const { type, service, method } = methodMatch;
  // The name of a method has no special characters, so it is its own pattern.
  if (type === 'RegularExpression' || service === undefined)
    return { path: anyPath, call: { service, method } };
  return method === undefined
    ? { path: { type: 'PathPrefix', value: `/${service}` } }
    : { path: { type: 'Exact', value: `/${service}/${method}` } };
}
