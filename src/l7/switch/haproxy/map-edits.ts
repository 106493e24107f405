/** Changes the map entry by entry, in an order in which every request gets either its old or its new decision. */
import { diffLists } from '#base';
import { listEntries, type Entries, type MapRow } from '../configuration/route-map.ts';

export interface MapEdit {
  readonly verb: 'add' | 'set' | 'del';
  readonly key: string;
  readonly value: string;
}

type Rows = readonly Pick<MapRow<unknown>, 'entries'>[];

/** What the keys of each kind of entry begin with; route-map.ts has their format. */
const prefixes = { host: 'h/', listener: 'l/', path: 'p/', continuation: 'm/', split: 'w/' } as const;
type Kind = keyof typeof prefixes;

const isKind = (key: string, kind: Kind): boolean => key.startsWith(prefixes[kind]);

/** HAProxy 2.6 searches the whole map for each `set` and `del`, so replacing it is faster than many of those. */
const mostSearches = 100;
const mostAdditions = 2000;
/** Only `add` takes a payload. In a command, `;` and `\` are special, and so is `<<`. */
const plainWord = /^[\w%&'()*+,./:=?@|~!$-]+$/;

/**
 * A request takes the most specific host, and then its most specific path. So additions begin with the most specific
 * entry, and deletions with the least specific one. A request that moves to another host finds that host's final paths.
 * @returns undefined if the whole map must be replaced
 */
export function planMapEdits(before: Rows, after: Rows): readonly MapEdit[] | undefined {
  const { removed, added } = diffLists(before, after);
  const edits = compareEntries(listEntries(removed), listEntries(added));
  const searches = edits.filter(({ verb }) => verb !== 'add');
  const isPossible =
    searches.length <= mostSearches &&
    edits.length <= mostAdditions &&
    searches.every(({ key, value }) => plainWord.test(key + value)) &&
    // Decisions of several entries, and the listeners of hosts, must change at once.
    edits.every(({ verb, key }) => !isKind(key, 'continuation') && (verb !== 'set' || isKind(key, 'path')));
  if (!isPossible) return undefined;
  const select = (verb: MapEdit['verb'], ...kinds: readonly Kind[]) =>
    edits
      .filter((edit) => edit.verb === verb && kinds.some((kind) => isKind(edit.key, kind)))
      .toSorted((a, b) => (rankOf(b.key) - rankOf(a.key)) * (verb === 'add' ? 1 : -1));
  const [newHosts, goneHosts] = [select('add', 'host'), select('del', 'host')];
  const [newPaths, gonePaths] = [select('add', 'path'), select('del', 'path')];
  const homes = new Set([...newHosts, ...goneHosts].map(homeOf));
  const isWithHost = (edit: MapEdit): boolean => homes.has(homeOf(edit));
  return [
    // No request reaches these yet.
    ...select('add', 'split', 'listener'),
    ...newPaths.filter(isWithHost),
    // Each of these gives some requests their new decision.
    ...newHosts,
    ...newPaths.filter((edit) => !isWithHost(edit)),
    ...select('set', 'path'),
    ...gonePaths.filter((edit) => !isWithHost(edit)),
    ...goneHosts,
    // No request reaches these any more.
    ...gonePaths.filter(isWithHost),
    ...select('del', 'split', 'listener'),
  ];
}

function compareEntries(before: Entries, after: Entries): readonly MapEdit[] {
  const old = new Map(before);
  const edits: MapEdit[] = [];
  for (const [key, value] of after) {
    if (old.get(key) !== value) edits.push({ verb: old.has(key) ? 'set' : 'add', key, value });
    old.delete(key);
  }
  for (const [key, value] of old) edits.push({ verb: 'del', key, value });
  return edits;
}

/** Of two keys that match a request, the longer one is more specific, but a name beats a wildcard of any length. */
function rankOf(key: string): number {
  return isKind(key, 'host') && !key.includes('*') ? Number.MAX_SAFE_INTEGER : key.length;
}

/** Returns the listener and the host of a key. */
function homeOf({ key }: MapEdit): string {
  return key.split('/', 3).slice(1).join('/');
}
