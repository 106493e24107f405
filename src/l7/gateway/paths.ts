import { compilePattern, type HttpRouteMatch } from '#api';

/** Normalizes a path as HAProxy does: unreserved characters are decoded, and other escapes are uppercased. */
export function normalizePath(path: string): string {
  return path.replace(/%[0-9a-f]{2}/gi, (code) => {
    const character = String.fromCharCode(Number.parseInt(code.slice(1), 16));
    return /[-A-Za-z0-9._~]/.test(character) ? character : code.toUpperCase();
  });
}

/**
 * Returns the path segments with which every request of a match begins. A prefix matches whole segments, so `/a` and
 * `/a/` are the same. The root is the empty string.
 */
export function prefixOf({ path: { type, value } }: Pick<HttpRouteMatch, 'path'>): string {
  return type === 'RegularExpression'
    ? compilePattern(value).pathPrefix
    : normalizePath(value).replace(/\/$/, '');
}

/** `/a/b` → `/a/b`, `/a` and the root, which is empty. */
export function prefixesOf(path: string): readonly string[] {
  const found = [path];
  for (let end = path.lastIndexOf('/'); end >= 0; end = path.lastIndexOf('/', end - 1)) {
    found.push(path.slice(0, end));
    if (end === 0) break;
  }
  return [...new Set(found)];
}

/** @param prefix as `prefixOf` returns it */
export function countSegments(prefix: string): number {
  return prefix.split('/').length - 1;
}
