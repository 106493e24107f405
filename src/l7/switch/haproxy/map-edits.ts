/** Changes the map entry by entry, in an order in which every request gets either its old or its new decision. */
import { diffLists } from '#base';
import { listEntries, type Entries, type MapRow } from '../configuration/route-map.ts';

export interface MapEdit {
  readonly verb: 'add' | 'set' | 'del';
  readonly key: string;
  readonly value: string;
}

type Rows = readonly Pick<MapRow<unknown>, 'entries'>[];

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
    edits.every(({ verb, key }) => !key.startsWith('m/') && (verb !== 'set' || key.startsWith('p/')));
  if (!isPossible) return undefined;
  const select = (verb: MapEdit['verb'], ...kinds: readonly string[]) =>
    edits
      .filter((edit) => edit.verb === verb && kinds.includes(edit.key.charAt(0)))
      .toSorted((a, b) => (rankOf(b.key) - rankOf(a.key)) * (verb === 'add' ? 1 : -1));
  const [coming, going] = [select('add', 'h'), select('del', 'h')];
  const homes = new Set([...coming, ...going].map(homeOf));
  const paths = (verb: MapEdit['verb'], isWithHost: boolean) =>
    select(verb, 'p').filter((edit) => homes.has(homeOf(edit)) === isWithHost);
  return [
    ...select('add', 'w', 'l'),
    ...paths('add', true),
    ...coming,
    ...paths('add', false),
    ...select('set', 'p'),
    ...paths('del', false),
    ...going,
    ...paths('del', true),
    ...select('del', 'w', 'l'),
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
  return key.startsWith('h/') && !key.includes('*') ? Number.MAX_SAFE_INTEGER : key.length;
}

/** Returns the listener and the host of a key. */
function homeOf({ key }: MapEdit): string {
  return key.split('/', 3).slice(1).join('/');
}
