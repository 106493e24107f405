import type { Condition } from '../routes/route-match.ts';
import { toBase64 } from './quote.ts';

/** The condition in the words of HAProxy: all tests must hold. Names of headers and parameters have harmless characters. */
export function formatCondition({ method, headers, queryParams, cookie }: Condition): readonly string[] {
  return [
    ...(method === undefined ? [] : [`{ method ${method} }`]),
    ...headers.map(({ name, value }) => `{ req.fhdr(${name}),base64 -m str ${toBase64(value)} }`),
    ...queryParams.map(
      ({ name, value }) => `{ ${firstValueOf(name)},url_dec(1),base64 -m str ${toBase64(value)} }`,
    ),
    ...(cookie === undefined ? [] : [`{ req.cook(${cookie}) -m found }`]),
  ];
}

/**
 * Cuts all before the value off the query, or all of it if the name is not there. For HAProxy's own `url_param`, ";" begins another
 * parameter, which servers do not see.
 */
function firstValueOf(name: string): string {
  return `query,'regsub("^.*?(?<![^&])${name.replaceAll('.', '[.]')}=|.*",)',field(1,&)`;
}
