/**
 * Changes HAProxy's route map entry by entry, in an order in which every request is routed either as before or as after
 * the change.
 */
import { diffLists } from '#base';
import { listEntries, type MapEntries, type MapRow } from '../configuration/route-map.ts';

export interface MapEdit {
  readonly verb: 'add' | 'set' | 'del';
  readonly key: string;
  readonly value: string;
}

type Rows = readonly Pick<MapRow<unknown>, 'entries'>[];

/**
 * The prefix of the key for each kind of entry; route-map.ts has their format. A `continuation` holds the rest of a
 * value that is too long for one entry. A `split` chooses among several backends by weight.
 */
const prefixes = { host: 'h/', listener: 'l/', path: 'p/', continuation: 'm/', split: 'w/' } as const;
type Kind = keyof typeof prefixes;

const isKind = (key: string, kind: Kind): boolean => key.startsWith(prefixes[kind]);

/**
 * The limit of `set` and `del` commands. HAProxy 2.6 searches the whole map for each of them, so beyond it, replacing
 * the map is faster.
 */
const maxSearches = 100;
const maxEdits = 2000;
/**
 * The text that is safe in a `set` or `del` command, where `;`, `\` and `<<` are special. Only `add` can send its
 * entries as a payload, which may hold any text.
 */
const plainWord = /^[\w%&'()*+,./:=?@|~!$-]+$/;

/**
 * A request takes the most specific host, and then its most specific path. So additions begin with the most specific
 * entry, and deletions with the least specific one. The paths of a new host are added before the host itself, and those
 * of a removed host are deleted after it, so a request that moves to another host finds all its paths there.
 * @returns undefined if the whole map must be replaced
 */
export function planMapEdits(before: Rows, after: Rows): readonly MapEdit[] | undefined {
  const { removed, added } = diffLists(before, after);
  const edits = compareEntries(listEntries(removed), listEntries(added));
  const searches = edits.filter(({ verb }) => verb !== 'add');
  const isPossible =
    searches.length <= maxSearches &&
    edits.length <= maxEdits &&
    searches.every(({ key, value }) => plainWord.test(key + value)) &&
    // Two kinds of change must be atomic, and so need a new map: the change of a value that spans several entries, and
    // the move of a host to another listener.
    edits.every(({ verb, key }) => !isKind(key, 'continuation') && (verb !== 'set' || isKind(key, 'path')));
  if (!isPossible) return undefined;
  const select = (verb: MapEdit['verb'], ...kinds: readonly Kind[]) =>
    edits
      .filter((edit) => edit.verb === verb && kinds.some((kind) => isKind(edit.key, kind)))
      .toSorted((a, b) => (specificityOf(b.key) - specificityOf(a.key)) * (verb === 'add' ? 1 : -1));
  const [newHosts, goneHosts] = [select('add', 'host'), select('del', 'host')];
  const [newPaths, gonePaths] = [select('add', 'path'), select('del', 'path')];
  const changedHosts = new Set([...newHosts, ...goneHosts].map(hostKeyOf));
  const isOfChangedHost = (edit: MapEdit): boolean => changedHosts.has(hostKeyOf(edit));
  return [
    // No request reaches these yet.
    ...select('add', 'split', 'listener'),
    ...newPaths.filter(isOfChangedHost),
    // Each of these gives some requests their new decision.
    ...newHosts,
    ...newPaths.filter((edit) => !isOfChangedHost(edit)),
    ...select('set', 'path'),
    ...gonePaths.filter((edit) => !isOfChangedHost(edit)),
    ...goneHosts,
    // No request reaches these any more.
    ...gonePaths.filter(isOfChangedHost),
    ...select('del', 'split', 'listener'),
  ];
}

function compareEntries(before: MapEntries, after: MapEntries): readonly MapEdit[] {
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
function specificityOf(key: string): number {
  return isKind(key, 'host') && !key.includes('*') ? Number.MAX_SAFE_INTEGER : key.length;
}

/** Returns the listener and the host of a key. */
function hostKeyOf({ key }: MapEdit): string {
  return key.split('/', 3).slice(1).join('/');
}
