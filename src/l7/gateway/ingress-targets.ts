/** The rewrites and redirects of an Ingress. A filter does what it can, because it needs no regular expression. */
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

export interface Target extends Pick<IngressActions, 'pattern' | 'rewrite' | 'redirect'> {
  readonly filter?: HttpRouteFilter;
}

export type RedirectStatus = HttpFilterSettings<'RequestRedirect'>['statusCode'];

export const templateRule =
  'must have no spaces or quotes, and no variables but $1 to $9, $scheme, $host, $http_host, $request_uri and $uri';

const plainPath = /^(?:[-\w/.~!&'()*+,;=:@]|%[0-9a-fA-F]{2}){0,1024}$/;

export function isUrl(template: string): boolean {
  return /^(?:https?|\$scheme):\/\/./i.test(template);
}

/** Returns the rest of a sentence about the annotation if it is not supported. */
export function translateRewrite(target: string, written: WrittenPath): Target | string {
  const { path, match, isProtected } = written;
  if (target === path) return {};
  if (isUrl(target))
    return withGroups(target, path, {
      redirect: { status: 302, location: target.replace(/\?$/, ''), keepsQuery: !target.endsWith('?') },
    });
  const change = (to: HttpPathChange): Target => ({
    filter: { type: 'URLRewrite', urlRewrite: { path: to } },
  });
  if (plainPath.test(target)) return change({ type: 'ReplaceFullPath', replaceFullPath: target });
  const [, start = '$', group] = /^(.*\/)\$(\d)$/.exec(target) ?? [];
  const { restGroup, ending } = splitPattern(path) ?? {};
  // A protected `/app/?(.*)` also gets `/apple`.
  const isBySegments = match?.path.type === 'PathPrefix' && !(isProtected && ending === '/?(.*)');
  if (isBySegments && Number(group) === restGroup && plainPath.test(start))
    return change({ type: 'ReplacePrefixMatch', replacePrefixMatch: start });
  return target.includes('#') ? 'must have no "#"' : withGroups(target, path, { rewrite: target });
}

/** @param location a URL or a path */
export function translateRedirect(location: string, statusCode: RedirectStatus, path = '/'): Target | string {
  const to = (settings: Omit<HttpFilterSettings<'RequestRedirect'>, 'statusCode'>): Target => ({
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

function withGroups(template: string, path: string, target: Target): Target | string {
  const parts = parseTemplate(template);
  if (parts === undefined) return templateRule;
  if (!parts.some((part) => 'group' in part)) return target;
  const pattern = toPattern(path);
  const problem = findCaptureProblem(pattern);
  return problem === undefined ? { ...target, pattern } : `needs the groups of this path, which ${problem}`;
}
