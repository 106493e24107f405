import * as z from 'zod';
import { checkRules, parseWith, type ParseResult } from '../schema/collect-problems.ts';
import { grpcRuleSchema } from './grpc-route.ts';
import { httpRouteRules } from './http-route-rules.ts';
import { httpRuleSchema, type HttpRouteRule } from './http-route.ts';

const schemas = {
  HTTPRoute: z.object({ spec: z.object({ rules: z.tuple([httpRuleSchema]) }) }),
  GRPCRoute: z.object({ spec: z.object({ rules: z.tuple([grpcRuleSchema]) }) }),
};

export type RouteKind = keyof typeof schemas;

/**
 * Parses one rule of a route, so that an unsupported rule does not invalidate the others. Problems refer to the rule as
 * `spec.rules[0]`.
 */
export function parseRouteRule(kind: RouteKind, rule: unknown): ParseResult<HttpRouteRule> {
  const parsed = parseWith(schemas[kind], { spec: { rules: [rule] } });
  if (!parsed.ok) return parsed;
  const { rules } = parsed.value.spec;
  const problems = checkRules(httpRouteRules, { parentRefs: [], rules });
  return problems.length === 0 ? { ok: true, value: rules[0] } : { ok: false, problems };
}
