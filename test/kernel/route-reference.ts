/** The Gateway API's rules about HTTPRoutes, word by word and without any regard to speed. */
import type { HttpRouteMatch, HttpRouteResource } from '#api';
import type { RigRequest } from './switch-rig.ts';

interface Found {
  readonly match: HttpRouteMatch;
  readonly hostname: string;
  readonly route: HttpRouteResource;
  /** Its only backend. */
  readonly backend: string | undefined;
}

/** @returns the name of the RealServer that must get the request; undefined: 404 */
export function expectedBackend(
  routes: readonly HttpRouteResource[],
  request: Required<Omit<RigRequest, 'port'>>,
): string | undefined {
  const fitting: Found[] = [];
  for (const route of routes)
    for (const rule of route.spec.rules)
      for (const match of rule.matches)
        for (const hostname of route.spec.hostnames.length === 0 ? [''] : route.spec.hostnames)
          if (fitsHost(hostname, request.host) && fits(match, request))
            fitting.push({ match, hostname, route, backend: rule.backendRefs[0]?.name });
  // A stable sort: what is equal stays in the order of the list.
  return fitting.toSorted(precedence)[0]?.backend;
}

/** "*.example.org" fits all hosts below it, however deep, and not example.org itself. */
function fitsHost(hostname: string, host: string): boolean {
  return hostname === '' || (hostname.startsWith('*') ? host.endsWith(hostname.slice(1)) : host === hostname);
}

function fits(
  match: HttpRouteMatch,
  { path: url, method, headers }: Required<Omit<RigRequest, 'port'>>,
): boolean {
  const [path = '', query = ''] = url.split('?');
  const parameters = new URLSearchParams(query);
  return (
    fitsPath(match, path) &&
    (match.method ?? method) === method &&
    match.headers.every(({ name, value }) => headers[name] === value) &&
    match.queryParams.every(({ name, value }) => parameters.get(name) === value)
  );
}

/** "Matches based on a URL path prefix split by /": element by element, and a slash at the end does not count. */
function fitsPath({ path: { type, value } }: HttpRouteMatch, path: string): boolean {
  if (type === 'Exact') return path === value;
  const wanted = value.split('/').filter((element) => element !== '');
  const elements = path.split('/').slice(1);
  return wanted.every((element, index) => elements[index] === element);
}

function precedence(a: Found, b: Found): number {
  const by = (measure: (found: Found) => number) => measure(b) - measure(a);
  return (
    by(({ hostname }) => (hostname.startsWith('*') ? 0 : hostname.length)) ||
    by(({ hostname }) => hostname.length) ||
    by(({ match }) => Number(match.path.type === 'Exact')) ||
    by(({ match }) => match.path.value.replace(/\/$/, '').length) ||
    by(({ match }) => Number(match.method !== undefined)) ||
    by(({ match }) => match.headers.length) ||
    by(({ match }) => match.queryParams.length) ||
    (a.route.metadata.name < b.route.metadata.name ? -1 : Number(a.route !== b.route))
  );
}
