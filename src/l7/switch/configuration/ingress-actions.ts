/**
 * Formats the backend directives for the features that only Ingresses have: the headers of ingress-nginx, and rewrites
 * and redirects with variables.
 *
 * Each variable of nginx has an HAProxy sample. `txn.asked` is the requested hostname, and `txn.path` the path before
 * any rewrite.
 */
import {
  captureGroup,
  parseTemplate,
  type IngressActions,
  type ResponseHeader,
  type TemplateVariable,
} from '#api';
import { toSampleExpression } from './quote.ts';
import { nginxClientHeaderPattern } from './request-rules.ts';
import { dotDotOrNulPattern } from './request-target.ts';

const samplesByVariable: Readonly<Record<TemplateVariable, string>> = {
  scheme: 'req.fhdr(x-forwarded-proto)',
  host: 'var(txn.asked)',
  http_host: 'req.fhdr(host)',
  request_uri: 'pathq',
  uri: 'var(txn.path)',
};

/**
 * Sets the headers about the client that servers behind ingress-nginx rely on. The frontend has removed `X-Real-IP` and
 * `X-Forwarded-*` unless they come from a trusted proxy. As in ingress-nginx, a client may choose the id of its
 * request.
 */
export function formatIngressHeaders(trustsProxies: boolean): readonly string[] {
  const add = (name: string, sample: string, mayExist = trustsProxies): string =>
    `http-request add-header ${name} %[${sample}]${mayExist ? ` if !{ req.fhdr(${name}) -m found }` : ''}`;
  return [
    // This removes further headers about the client that a server could trust. Only a request that has failed the
    // frontend's quick test for ordinary requests can have one, and `txn.unusual` is set for it.
    `http-request del-header '^${nginxClientHeaderPattern}$' -m reg if { var(txn.unusual) -m found }`,
    ...(trustsProxies ? ['http-request set-var(txn.client,ifnotset) src'] : []),
    add('x-real-ip', trustsProxies ? 'var(txn.client)' : 'src'),
    add('x-forwarded-host', samplesByVariable.http_host),
    add('x-forwarded-scheme', samplesByVariable.scheme),
    add('x-scheme', samplesByVariable.scheme, false),
    add('x-request-id', 'uuid', true),
  ];
}

/**
 * Returns the directives for rewrites, redirects and response headers. They must follow the filters, so that an
 * authorization server sees the client's original path.
 */
export function formatActions({
  pattern,
  rewrite,
  redirect,
  responseHeaders = [],
}: IngressActions): readonly string[] {
  const parts = parseTemplate(redirect?.location ?? rewrite ?? '') ?? [];
  const groups = new Set(parts.flatMap((part) => ('group' in part ? part.group : [])));
  return [
    ...[...groups].flatMap((group) => (pattern === undefined ? [] : setGroupVariable(pattern, group))),
    ...(rewrite === undefined ? [] : formatRewrite(rewrite)),
    ...(redirect === undefined ? [] : formatRedirect(redirect)),
    // Removals come first. A snippet may hide the server's header and add its own, and nginx does that in whichever
    // order they are written.
    ...responseHeaders
      .toSorted((a, b) => Number(b.action === 'Remove') - Number(a.action === 'Remove'))
      .map(formatResponseHeader),
  ];
}

function setGroupVariable(pattern: string, group: number): string {
  return String.raw`http-request set-var(txn.group${group}) 'var(txn.path),regsub("${captureGroup(pattern, group)}","\1")'`;
}

function formatTemplate(template: string): string {
  return (parseTemplate(template) ?? [])
    .map((part) => {
      if ('text' in part) return `%[${toSampleExpression(part.text)}]`;
      return 'group' in part ? `%[var(txn.group${part.group})]` : `%[${samplesByVariable[part.variable]}]`;
    })
    .join('');
}

const hasQuery = '{ query -m len gt 0 }';

/** Sets `txn.target` to the new path or URL. */
function setTargetVariable(template: string, keepsQuery: boolean): readonly string[] {
  const set = 'http-request set-var-fmt(txn.target)';
  const separator = template.includes('?') ? '&' : '?';
  return [
    `${set} ${formatTemplate(template)}`,
    ...(keepsQuery ? [`${set} %[var(txn.target)]${separator}%[query] if ${hasQuery}`] : []),
  ];
}

/** As in nginx, a final `?` drops the client's query. */
function formatRewrite(template: string): readonly string[] {
  return [
    ...setTargetVariable(template.replace(/\?$/, '') || '/', !template.endsWith('?')),
    'http-request set-var-fmt(txn.target) /%[var(txn.target)] if !{ var(txn.target) -m beg / }',
    'http-request set-pathq %[var(txn.target)]',
    // From `/app(.*)` to `/public/$1`, the path `/app../x` would leave its folder.
    `http-request deny deny_status 400 if { path -m reg '${dotDotOrNulPattern}' }`,
  ];
}

function formatRedirect({
  status,
  location,
  keepsQuery,
}: NonNullable<IngressActions['redirect']>): readonly string[] {
  return [
    ...setTargetVariable(location, keepsQuery),
    `http-request redirect code ${status} location %[var(txn.target)]`,
  ];
}

function formatResponseHeader({ action, name, value }: ResponseHeader): string {
  if (action === 'Remove') return `http-after-response del-header ${name}`;
  const line = `http-after-response ${action === 'Set' ? 'set' : 'add'}-header ${name} %[${toSampleExpression(value)}]`;
  return action === 'AddToSuccess' ? `${line} if { status lt 400 }` : line;
}
