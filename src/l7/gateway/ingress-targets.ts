/**
 * Translates the rewrites and redirects of an Ingress. Where possible, the result is a filter of the Gateway API,
 * because that needs no regular expression. Otherwise it is an action with a template.
 */
import {
  findCaptureProblem,
  parseTemplate,
  type HttpFilterSettings,
  type HttpPathChange,
  type HttpRouteFilter,
  type IngressActions,
} from '#api';
import type { WrittenPath } from '#cluster';
import { splitPattern, toPattern } from './ingress-paths.ts';

export interface RewriteOrRedirect extends Pick<IngressActions, 'pattern' | 'rewrite' | 'redirect'> {
  readonly filter?: HttpRouteFilter;
}

export type RedirectStatus = HttpFilterSettings<'RequestRedirect'>['statusCode'];

export const templateRule =
  'must have no spaces or quotes, and no variables but $1 to $9, $scheme, $host, $http_host, $request_uri and $uri';

const plainPath = /^(?:[-\w/.~!&'()*+,;=:@]|%[0-9a-fA-F]{2}){0,1024}$/;

export function isUrl(template: string): boolean {
  return /^(?:https?|\$scheme):\/\/./i.test(template);
}

/** If `rewrite-target` is not supported, returns the reason as text that continues "The annotation NAME …". */
export function translateRewrite(target: string, written: WrittenPath): RewriteOrRedirect | string {
  const { path, match, isProtected } = written;
  if (target === path) return {};
  if (isUrl(target))
    return withGroups(target, path, {
      redirect: { status: 302, location: target.replace(/\?$/, ''), keepsQuery: !target.endsWith('?') },
    });
  const change = (to: HttpPathChange): RewriteOrRedirect => ({
    filter: { type: 'URLRewrite', urlRewrite: { path: to } },
  });
  if (plainPath.test(target)) return change({ type: 'ReplaceFullPath', replaceFullPath: target });
  const [, start = '$', group] = /^(.*\/)\$(\d)$/.exec(target) ?? [];
  const { restGroup, ending } = splitPattern(path) ?? {};
  // A protected path gets all that nginx would give it, so `/app/?(.*)` also gets `/apple`. Replacing a prefix of whole
  // segments cannot rewrite that.
  const isBySegments = match?.path.type === 'PathPrefix' && !(isProtected && ending === '/?(.*)');
  if (isBySegments && Number(group) === restGroup && plainPath.test(start))
    return change({ type: 'ReplacePrefixMatch', replacePrefixMatch: start });
  return target.includes('#') ? 'must have no "#"' : withGroups(target, path, { rewrite: target });
}

/** @param location a URL or a path */
export function translateRedirect(
  location: string,
  statusCode: RedirectStatus,
  path = '/',
): RewriteOrRedirect | string {
  const to = (settings: Omit<HttpFilterSettings<'RequestRedirect'>, 'statusCode'>): RewriteOrRedirect => ({
    filter: { type: 'RequestRedirect', requestRedirect: { ...settings, statusCode } },
  });
  const whole = (replaceFullPath: string) => ({
    path: { type: 'ReplaceFullPath', replaceFullPath } as const,
  });
  if (!isUrl(location) && plainPath.test(location)) return to(whole(location));
  const base = location.replace(/\/?\$request_uri$/, '');
  const url = /[$?#]/.test(base) ? null : URL.parse(base);
  const fits = base === location ? plainPath.test(url?.pathname ?? '') : url?.pathname === '/';
  if (url !== null && fits && /^[-a-z0-9.]{1,253}$/.test(url.hostname))
    return to({
      scheme: url.protocol === 'https:' ? 'https' : 'http',
      hostname: url.hostname,
      ...(url.port !== '' && { port: Number(url.port) }),
      ...(base === location && whole(url.pathname)),
    });
  const absolute = isUrl(location) ? location : `$scheme://$http_host${location.replace(/^\/?/, '/')}`;
  return withGroups(absolute, path, {
    redirect: { status: statusCode, location: absolute, keepsQuery: false },
  });
}

/**
 * Adds the path as a regular expression if the template uses its capture groups. Returns an error text if either is not
 * supported.
 */
function withGroups(template: string, path: string, target: RewriteOrRedirect): RewriteOrRedirect | string {
  const parts = parseTemplate(template);
  if (parts === undefined) return templateRule;
  if (!parts.some((part) => 'group' in part)) return target;
  const pattern = toPattern(path);
  const problem = findCaptureProblem(pattern);
  return problem === undefined ? { ...target, pattern } : `needs the groups of this path, which ${problem}`;
}
