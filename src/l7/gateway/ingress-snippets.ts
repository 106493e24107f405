/**
 * Reads snippets of nginx configuration. We apply only directives that set headers. Any other directive that is not
 * known to be harmless may protect something, so the caller makes the requests of its Ingress fail.
 */
import type { ResponseHeader } from '#api';
import { startOfPattern } from './ingress-paths.ts';

interface Directive {
  readonly name: string;
  readonly words: readonly string[];
  /** The words inside its braces. */
  readonly block?: string[];
}

export interface Snippet {
  /** An empty value removes the header. */
  readonly requestHeaders: { readonly name: string; readonly value: string }[];
  /** The request headers that the snippet sets to the values that they have anyway, in lower case. */
  readonly passedHeaders: string[];
  readonly responseHeaders: ResponseHeader[];
  /** The names of the harmless directives that have no effect. */
  readonly ignored: Set<string>;
}

/** These tune buffers, timeouts, compression and logs, or edit the text of a response. */
const harmlessDirective = new RegExp(
  `^(?:${[
    '(?:proxy|grpc)_(?:buffer_size|(?:connect|read|send)_timeout|socket_keepalive)',
    'proxy_(?:buffers|(?:request_)?buffering|busy_buffers_size|max_temp_file_size|http_version|cache_bypass|no_cache)',
    'client_(?:max_body_size|(?:body|header)_(?:buffer_size|timeout))|large_client_header_buffers',
    '(?:gzip|brotli|sub_filter|keepalive)(?:_[a-z_]+)?',
    'send_timeout|chunked_transfer_encoding|access_log|log_not_found|rewrite_log|server_tokens|charset|etag',
  ].join('|')})$`,
);

/**
 * The values of `proxy_set_header` that change nothing, because the L7 switch sends the same value anyway. By header
 * name.
 */
const usualHeaderValues: Readonly<Record<string, RegExp>> = {
  'x-real-ip': /^\$remote_addr$/,
  'x-forwarded-for': /^\$(?:remote_addr|proxy_add_x_forwarded_for)$/,
  'x-forwarded-host': /^\$(?:(?:best_)?http_)?host$/,
  'x-forwarded-port': /^\$(?:server|pass)_port$/,
  'x-forwarded-proto': /^\$(?:pass_access_)?scheme$/,
  'x-forwarded-scheme': /^\$(?:pass_access_)?scheme$/,
  'x-scheme': /^\$(?:pass_access_)?scheme$/,
  authorization: /^\$http_authorization$/,
  cookie: /^\$http_cookie$/,
  connection: /^(?:|upgrade|keep-alive|\$connection_upgrade|\$http_connection)$/i,
};
const usualForBackends = new Map(
  Object.entries({ ...usualHeaderValues, host: /^\$(?:(?:best_)?http_)?host$/, upgrade: /^\$http_upgrade$/ }),
);
const usualForAuthServers = new Map(
  Object.entries({
    ...usualHeaderValues,
    'x-forwarded-method': /^\$request_method$/,
    'x-original-method': /^\$request_method$/,
    'x-forwarded-uri': /^\$request_uri$/,
    'x-original-uri': /^\$request_uri$/,
    'x-original-url': /^\$scheme:\/\/\$(?:http_)?host\$request_uri$/,
    'content-length': /^$/,
  }),
);

/**
 * If the snippet may protect something, returns the reason as text that continues "The annotation NAME …".
 * @param receiver who gets the requests that the snippet changes: the backend (`Server`), or the server of `auth-url`
 * (`Login`)
 */
export function readSnippet(text: string, receiver: 'Server' | 'Login'): Snippet | string {
  const directives = parseDirectives(text);
  if (directives === undefined) return 'is not valid configuration for nginx';
  const snippet: Snippet = { requestHeaders: [], passedHeaders: [], responseHeaders: [], ignored: new Set() };
  const usualValues = receiver === 'Login' ? usualForAuthServers : usualForBackends;
  for (const directive of directives) {
    const { name, words, block } = directive;
    const [header = '', value = '-'] = words;
    const isUsualValue =
      name === 'proxy_set_header' && words.length === 2 && usualValues.get(header.toLowerCase())?.test(value);
    if (isUsualValue === true) snippet.passedHeaders.push(header.toLowerCase());
    if (block === undefined && harmlessDirective.test(name)) snippet.ignored.add(name);
    else if (
      block !== undefined ||
      !(isUsualValue || (receiver === 'Server' && collectHeaders(directive, snippet)))
    )
      return `has "${`${name} ${header}`.trim().slice(0, 60)}", which the L7 switch cannot follow, and which may protect something`;
  }
  return snippet;
}

/** Returns the beginnings of the paths at which a `server-snippet` may turn clients away. */
export function findProtectedPrefixes(text: string): readonly string[] {
  const restrictingDirective =
    /^(?:deny|return|rewrite|internal|include|limit_except|auth_\w+|ssl_verify_client|secure_link|\w+_by_lua\w*)$/;
  const starts = parseDirectives(text)?.flatMap(({ name, words, block = [] }) => {
    const allWords = [name, ...words, ...block];
    // A permanent redirect moves a site, while a temporary one may lead to a login.
    const isHarmlessAt = (index: number): boolean =>
      /^(?:off|301|308)$/.test(allWords[index + 1] ?? '') ||
      (allWords[index] === 'rewrite' && allWords[index + 3] === 'permanent');
    if (!allWords.some((word, index) => restrictingDirective.test(word) && !isHarmlessAt(index))) return [];
    const path = name === 'location' ? (words.at(-1) ?? '') : '';
    if (words[0] === '~') return path.startsWith('^') ? startOfPattern(path.slice(1)) : '/';
    if (words[0] === '~*')
      return path.startsWith('^') ? listCasePrefixes(startOfPattern(path.slice(1))) : '/';
    return path.startsWith('@') ? [] : (/^\/[-\w/.~]{0,200}/.exec(path)?.[0] ?? '/');
  });
  return starts === undefined || starts.includes('/') || starts.length > 64 ? ['/'] : [...new Set(starts)];
}

/** Returns prefixes that cover all letter cases of a text: every spelling of `/ab` begins with `/ab`, `/A` or `/aB`. */
function listCasePrefixes(start: string): readonly string[] {
  const lower = start.toLowerCase();
  return [
    lower,
    ...[...lower.matchAll(/[a-z]/g)].map((letter) => lower.slice(0, letter.index) + letter[0].toUpperCase()),
  ];
}

/**
 * Whether a rule may change a header. Routes share their connections to servers, so no rule may change the headers that
 * say where a message ends.
 */
export function isChangeableHeader(name: string): boolean {
  return /^[\w.-]{1,256}$/.test(name) && !/^(?:content-length|transfer-encoding)$/i.test(name);
}

/**
 * Adds the headers of a directive to the snippet. Returns false unless the directive only gives headers fixed values.
 */
function collectHeaders({ name: directive, words }: Directive, snippet: Snippet): boolean {
  const isFixed = ({ name, value }: Omit<ResponseHeader, 'action'>): boolean =>
    isChangeableHeader(name) &&
    !/^(?:-.*|host|connection|upgrade)$/i.test(name) &&
    /^[ -#%-~]{0,4096}$/.test(value);
  // A long Content-Security-Policy is often written on several lines.
  const singleLineWords = words.map((word) => word.replaceAll(/\s+/g, ' ').trim());
  const [name = '', value = ''] = singleLineWords;
  if (directive === 'proxy_set_header') {
    snippet.requestHeaders.push({ name, value });
    return words.length === 2 && isFixed({ name, value });
  }
  const headers = listResponseHeaders(directive, singleLineWords);
  snippet.responseHeaders.push(...headers);
  return headers.length > 0 && headers.every(isFixed);
}

function listResponseHeaders(directive: string, words: readonly string[]): readonly ResponseHeader[] {
  switch (directive) {
    case 'add_header': {
      const [name = '', value = '', ...flags] = words;
      if (value === '' || !['', 'always'].includes(flags.join())) return [];
      // Without `always`, nginx adds no header to a response with an error status, and neither does `AddToSuccess`.
      return [{ action: flags.length === 0 ? 'AddToSuccess' : 'Add', name, value }];
    }
    case 'more_set_headers':
      return words.map((line) => {
        const [, name = '', value = ''] = /^([^: ]*) ?(?:: ?(.*))?$/.exec(line) ?? [];
        return { action: value === '' ? 'Remove' : 'Set', name, value };
      });
    case 'more_clear_headers':
    case 'proxy_hide_header':
      return words.map((name) => ({ action: 'Remove', name, value: '' }));
    default:
      return [];
  }
}

/** As in nginx, quotes and `#` are special only at the beginning of a word. */
const token = /\s+|#[^\n]*|[;{}]|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?!["'])(?:\\.|\$\{|[^\s;{\\])+/gy;

/** Returns the directives of the top level, or undefined for a syntax error. */
function parseDirectives(text: string): readonly Directive[] | undefined {
  const tokens = text.match(token) ?? [];
  const directives: Directive[] = [];
  let [pending, depth]: [string[], number] = [[], 0];
  for (const lexeme of tokens.filter((text) => !/^[\s#]/.test(text))) {
    const word = (/^["']/.test(lexeme) ? lexeme.slice(1, -1) : lexeme).replaceAll(/\\(["'\\])/g, '$1');
    if (depth > 0) directives.at(-1)?.block?.push(word);
    else if (lexeme === '}') return undefined;
    else if (lexeme === ';' || lexeme === '{') {
      const [name = '', ...words] = pending;
      directives.push({ name, words, ...(lexeme === '{' && { block: [] }) });
      pending = [];
    } else pending.push(word);
    depth += Number(lexeme === '{') - Number(lexeme === '}');
  }
  return tokens.join('') === text && depth === 0 && pending.length === 0 ? directives : undefined;
}
