import { compilePattern } from '#api';
import type { Condition, ValueMatch } from '../routes/route-match.ts';
import { partsPerSplit } from '../routes/share.ts';
import { toBase64 } from './quote.ts';

/**
 * Converts a condition to HAProxy ACLs, which must all match. Header and parameter names contain only safe characters.
 */
export function formatCondition(condition: Condition): readonly string[] {
  const { isGrpc, path, grpcService, grpcMethod, method, headers, queryParams, cookie, isRandomShare } =
    condition;
  return [
    ...(isGrpc === true ? ['{ req.fhdr(content-type),lower -m beg application/grpc }'] : []),
    ...(method === undefined ? [] : [`{ method ${method} }`]),
    ...testPattern('path', path),
    ...testPattern('path,field(2,/)', grpcService),
    ...testPattern('path,field(3,/,0)', grpcMethod),
    ...headers.flatMap((header) => testValue(`req.fhdr(${header.name})`, header)),
    ...queryParams.flatMap((parameter) => [
      // An absent parameter reads as empty, which a pattern may match.
      ...(parameter.type === 'Exact' ? [] : [`{ query -m reg '(?<![^&])${escapeName(parameter.name)}=' }`]),
      ...testValue(`${firstValueOf(parameter.name)},url_dec(1)`, parameter),
    ]),
    ...(cookie === undefined ? [] : [`{ req.cook(${cookie}) -m found }`]),
    // A condition that `isRandomShare` matches a random share of the requests, which is how a canary gets its weight.
    ...(isRandomShare ? randomDrawAcls : []),
  ];
}

/**
 * The ACLs that match one of `partsPerSplit` requests at random. Conditions may run again for another interpretation of
 * the path, so the random number is kept in `txn.drawn`. The first ACL always matches, and only sets that variable if
 * it is unset.
 */
const randomDrawAcls = [
  `!{ rand(${partsPerSplit}),set-var(txn.drawn,ifnotset) -m int lt 0 }`,
  '{ var(txn.drawn) -m int eq 0 }',
];

/**
 * Returns the same ACLs for another interpretation of the path, or undefined if none of them reads the path.
 * @param variable `dotted` is the path with its `.` segments, and `lax` the path without parameters and repeated
 * separators
 */
export function withPathVariable(
  variable: 'dotted' | 'lax',
  tests: readonly string[],
): readonly string[] | undefined {
  const readsPath = /^\{ path\b/;
  return tests.some((test) => readsPath.test(test))
    ? tests.map((test) => test.replace(readsPath, `{ var(txn.${variable})`))
    : undefined;
}

/**
 * Returns the ACL that compares a header or parameter with a value. With `isOpenEnded`, the pattern needs to match only
 * the beginning.
 */
function testValue(sample: string, { type, value, isOpenEnded }: ValueMatch): readonly string[] {
  if (isOpenEnded) return [`{ ${sample} -m reg '${compilePattern(value).openSource}' }`];
  return type === 'Exact' ? [`{ ${sample},base64 -m str ${toBase64(value)} }`] : testPattern(sample, value);
}

function testPattern(sample: string, pattern: string | undefined): readonly string[] {
  return pattern === undefined ? [] : [`{ ${sample} -m reg '${compilePattern(pattern).source}' }`];
}

function escapeName(name: string): string {
  return name.replaceAll('.', '[.]');
}

/**
 * Strips everything before the value from the query, or the whole query if the parameter is absent. HAProxy's own
 * `url_param` treats ";" as a separator, so it would see parameters that servers do not.
 */
function firstValueOf(name: string): string {
  return `query,'regsub("^.*?(?<![^&])${escapeName(name)}=|.*",)',field(1,&)`;
}
