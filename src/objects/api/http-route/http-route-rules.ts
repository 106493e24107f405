import { gatewayApiGroup } from '../gateway/gateway.ts';
import { apiGroup } from '../schema/metadata.ts';
import type { FieldPath, ObjectRule, FieldError } from '../schema/problem.ts';
import {
  countBytes,
  fieldOfFilter,
  type HttpRouteFilter,
  type HttpRouteRule,
  type HttpRouteSpec,
} from './http-route.ts';

type CheckedSpec = Pick<HttpRouteSpec, 'parentRefs'> & { readonly rules: readonly HttpRouteRule[] };

/** The L7 switch reserves this many bytes for added headers in each request and response. */
const maxAddedBytes = 8000;

/** Validation rules that the HTTPRoute schema cannot express. In a cluster, the Gateway API CRDs have most of them. */
export const httpRouteRules: readonly ObjectRule<CheckedSpec>[] = [
  {
    name: 'ParentMismatch',
    guarantee: 'The group and kind of a parent match.',
    violations: ({ parentRefs }) =>
      parentRefs.flatMap(({ group, kind }, index) => {
        const expectedGroup = kind === 'VirtualService' ? apiGroup : gatewayApiGroup;
        const path = ['spec', 'parentRefs', index, 'group'];
        return group === expectedGroup ? [] : [{ path, message: `must be ${expectedGroup} for a ${kind}` }];
      }),
  },
  {
    name: 'FilterMismatch',
    guarantee: 'A filter sets only the field of its type.',
    violations: eachFilterList((filters, listPath) =>
      filters.flatMap((filter, index) =>
        Object.entries(fieldOfFilter).flatMap(([type, field]) => {
          const isSet = filter[field] !== undefined;
          if (isSet === (type === filter.type)) return [];
          const path = [...listPath, index, field];
          return isSet
            ? [{ path, message: `does not belong to a filter of type ${filter.type}` }]
            : [{ path, message: `is required in a filter of type ${type}` }];
        }),
      ),
    ),
  },
  {
    name: 'FilterRepeated',
    guarantee: 'A list has at most one filter of each type.',
    violations: eachFilterList((filters, listPath) =>
      filters.flatMap(({ type }, index) =>
        filters.findIndex((other) => other.type === type) === index
          ? []
          : [{ path: [...listPath, index, 'type'], message: `is ${type}, which this list has already` }],
      ),
    ),
  },
  {
    name: 'FilterRepeated',
    guarantee: 'A request passes at most one CORS filter.',
    violations: ({ rules }) =>
      rules.flatMap(({ filters, backendRefs }, ruleIndex) =>
        hasCors({ filters }) && backendRefs.some(hasCors)
          ? [
              {
                path: ['spec', 'rules', ruleIndex],
                message: 'has a CORS filter both for itself and for a backend; keep one',
              },
            ]
          : [],
      ),
  },
  {
    name: 'HeadersTooLong',
    guarantee: 'The headers that a rule adds fit into every request and response.',
    violations: ({ rules }) =>
      rules.flatMap(({ filters, backendRefs }, ruleIndex) =>
        (['requestHeaderModifier', 'responseHeaderModifier'] as const).flatMap((field) => {
          const addedBy = (list: readonly HttpRouteFilter[]) =>
            list.reduce((sum, filter) => sum + countAddedBytes(filter, field), 0);
          const bytes = addedBy(filters) + Math.max(0, ...backendRefs.map((ref) => addedBy(ref.filters)));
          const message = `adds ${bytes} bytes by ${field}, and the L7 switch allows ${maxAddedBytes}`;
          return bytes > maxAddedBytes ? [{ path: ['spec', 'rules', ruleIndex], message }] : [];
        }),
      ),
  },
  {
    name: 'RedirectConflict',
    guarantee: 'A rule that redirects has no backends and no rewrite.',
    violations: ({ rules }) =>
      rules.flatMap(({ filters, backendRefs }, ruleIndex) => {
        const redirectIndex = filters.findIndex(({ type }) => type === 'RequestRedirect');
        if (redirectIndex < 0) return [];
        const path = ['spec', 'rules', ruleIndex, 'filters', redirectIndex];
        if (backendRefs.length > 0)
          return [{ path, message: 'cannot be combined with backendRefs: the client is sent elsewhere' }];
        return filters.some(({ type }) => type === 'URLRewrite')
          ? [{ path, message: 'cannot be combined with URLRewrite: use the path of the redirect' }]
          : [];
      }),
  },
  {
    name: 'RedirectOfBackend',
    guarantee: 'A redirect is valid only on a rule, not on a backend.',
    violations: ({ rules }) =>
      rules.flatMap(({ backendRefs }, ruleIndex) =>
        backendRefs.flatMap(({ filters }, backendIndex) =>
          filters.flatMap(({ type }, index) =>
            type === 'RequestRedirect'
              ? [
                  {
                    path: ['spec', 'rules', ruleIndex, 'backendRefs', backendIndex, 'filters', index, 'type'],
                    message: 'cannot be RequestRedirect here: write it in the filters of the rule',
                  },
                ]
              : [],
          ),
        ),
      ),
  },
  {
    name: 'PrefixNeedsPrefix',
    guarantee: 'ReplacePrefixMatch requires that all matches of the rule use PathPrefix.',
    violations: (spec) =>
      eachFilterList((filters, listPath) => {
        // The path of a filter list begins with `spec`, `rules` and the index of its rule.
        const rule = spec.rules[Number(listPath[2])];
        const isAllPrefix = rule?.matches.every(({ path }) => path.type === 'PathPrefix') ?? true;
        if (isAllPrefix) return [];
        return filters.flatMap(({ requestRedirect, urlRewrite }, index) => {
          const field = requestRedirect === undefined ? 'urlRewrite' : 'requestRedirect';
          const change = (requestRedirect ?? urlRewrite)?.path;
          return change?.type === 'ReplacePrefixMatch'
            ? [
                {
                  path: [...listPath, index, field, 'path', 'type'],
                  message: 'cannot be ReplacePrefixMatch: a match of this rule has no PathPrefix',
                },
              ]
            : [];
        });
      })(spec),
  },
];

function hasCors({ filters }: Pick<HttpRouteRule, 'filters'>): boolean {
  return filters.some(({ type }) => type === 'CORS');
}

function countAddedBytes(
  filter: HttpRouteFilter,
  field: 'requestHeaderModifier' | 'responseHeaderModifier',
): number {
  const { set = [], add = [] } = filter[field] ?? {};
  const { allowHeaders = [], exposeHeaders = [] } = (field === 'responseHeaderModifier' && filter.cors) || {};
  const headers = [...set, ...add].map(({ name, value }) => name + value);
  return countBytes(headers.join('') + [...allowHeaders, ...exposeHeaders].join(', '));
}

/** Applies `validate` to the filters of each rule and of each backend. */
function eachFilterList(
  validate: (filters: readonly HttpRouteFilter[], listPath: FieldPath) => readonly FieldError[],
): (spec: CheckedSpec) => readonly FieldError[] {
  return ({ rules }) =>
    rules.flatMap(({ filters, backendRefs }, ruleIndex) => [
      ...validate(filters, ['spec', 'rules', ruleIndex, 'filters']),
      ...backendRefs.flatMap((backend, index) =>
        validate(backend.filters, ['spec', 'rules', ruleIndex, 'backendRefs', index, 'filters']),
      ),
    ]);
}
