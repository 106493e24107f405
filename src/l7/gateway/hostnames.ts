/**
 * Returns the hostnames for which a route gets a listener's requests. `*` stands for all.
 * @param ofListener undefined matches all
 * @param ofRoute an empty list matches all
 * @returns an empty list if they have none in common
 */
export function commonHostnames(
  ofListener: string | undefined,
  ofRoute: readonly string[],
): readonly string[] {
  const routeHostnames = ofRoute.length === 0 ? ['*'] : ofRoute;
  return [
    ...new Set(routeHostnames.flatMap((hostname) => intersectHostnames(ofListener ?? '*', hostname) ?? [])),
  ];
}

/** Intersects two hostnames, such as `*.example.org` and `shop.example.org`. Returns undefined if they are disjoint. */
export function intersectHostnames(a: string, b: string): string | undefined {
  if (covers(a, b)) return b;
  return covers(b, a) ? a : undefined;
}

/** `*.example.org` covers all names below `example.org`, and not that name itself. */
function covers(wide: string, narrow: string): boolean {
  return wide === '*' || wide === narrow || (wide.startsWith('*.') && narrow.endsWith(wide.slice(1)));
}

/** Returns the names that match a host, most specific first: itself, `*.example.org`, `*.org`, `*`. */
export function matchingHostPatterns(host: string): readonly string[] {
  const found = host.startsWith('*') ? [] : [host];
  for (let dot = host.indexOf('.'); dot >= 0; dot = host.indexOf('.', dot + 1))
    found.push(`*${host.slice(dot)}`);
  found.push('*');
  return found;
}
