import type { CelRule } from '../schema/cel.ts';
import type { FieldError } from '../schema/problem.ts';

/** The fields that say where the real servers are. With `refuse` there are none, and connections are refused. */
const sources = ['addresses', 'podSelector', 'serviceRef', 'refuse'] as const;
const exactlyOneAdvice = `set exactly one of ${sources.join(', ')}`;

/** Checks that a RealServer sets exactly one source of endpoints. */
export function sourceViolations(spec: {
  readonly [Source in (typeof sources)[number]]?: unknown;
}): readonly FieldError[] {
  const setSources = sources.filter((source) => spec[source] !== undefined);
  const last = setSources.at(-1);
  if (last === undefined) {
    return [
      {
        path: ['spec'],
        message: `must say where the real servers are: ${exactlyOneAdvice}`,
      },
    ];
  }
  if (setSources.length === 1) return [];
  const others = setSources.slice(0, -1).join(' and ');
  return [
    {
      path: ['spec', last],
      message: `cannot be combined with ${others}: ${exactlyOneAdvice}`,
    },
  ];
}

/** Returns CEL that lists the sources that are set. The API server rejects `join`, because its result is unbounded. */
function listSetSourcesCel(
  [first, ...others]: readonly string[],
  setSources: readonly string[] = [],
): string {
  if (first === undefined) return `'${setSources.join(' and ')}'`;
  return `(has(self.${first}) ? ${listSetSourcesCel(others, [...setSources, first])} : ${listSetSourcesCel(others, setSources)})`;
}

/** The CEL equivalent of `sourceViolations`, with one rule for each field that may be the last of several. */
export const sourceCel: readonly CelRule[] = [
  {
    at: ['spec'],
    rule: sources.map((source) => `has(self.${source})`).join(' || '),
    message: `must say where the real servers are: ${exactlyOneAdvice}`,
    reason: 'FieldValueRequired',
  },
  ...sources.slice(1).map((source, index): CelRule => {
    const earlierSources = sources.slice(0, index + 1);
    const laterSources = sources.slice(index + 2);
    const hasLaterSourceCel = laterSources.map((other) => ` || has(self.${other})`).join('');
    return {
      at: ['spec'],
      rule: `!has(self.${source})${hasLaterSourceCel} || (${earlierSources.map((other) => `!has(self.${other})`).join(' && ')})`,
      message: `cannot be combined with another source: ${exactlyOneAdvice}`,
      messageExpression: `'cannot be combined with %s: ${exactlyOneAdvice}'.format([${listSetSourcesCel(earlierSources)}])`,
      fieldPath: `.${source}`,
      reason: 'FieldValueForbidden',
    };
  }),
];
