import { pick, type Random } from '../unit/fuzz/fuzz.ts';

type Table = Readonly<Record<string, readonly unknown[]>>;
export type RowOf<T extends Table> = { readonly [Name in keyof T]: T[Name][number] };
type Cell = readonly [name: string, value: unknown];

/** More of them give fewer rows. */
const candidatesPerRow = 20;

/**
 * Returns few rows in which every two values meet. The search is greedy, as in AETG.
 * @param isExcluded whether a row, which may be incomplete, has values that cannot be combined
 */
export function coverPairs<T extends Table>(
  table: T,
  isExcluded: (row: Partial<RowOf<T>>) => boolean,
  random: Random,
): RowOf<T>[] {
  const toRow = (cells: readonly Cell[]) => Object.fromEntries(cells) as RowOf<T>;
  const all = Object.entries(table).flatMap(([name, values]) => values.map((value): Cell => [name, value]));
  const partnersOf = (cell: Cell) =>
    all.filter((other) => other[0] !== cell[0] && !isExcluded(toRow([cell, other])));
  const unmet = new Map(all.map((cell) => [cell, new Set(partnersOf(cell))]));
  const gain = (cell: Cell, cells: readonly Cell[]) =>
    cells.filter((other) => unmet.get(cell).has(other)).length;
  const best = <Item>(items: readonly Item[], score: (item: Item) => number): Item => {
    const highest = Math.max(...items.map(score));
    return pick(
      random,
      items.filter((item) => score(item) === highest),
    );
  };
  const complete = (cells: readonly Cell[]): readonly Cell[] => {
    const name = pick(
      random,
      Object.keys(table).filter((key) => !cells.some((cell) => cell[0] === key)),
    );
    if (name === undefined) return cells;
    const allowed = all.filter((cell) => cell[0] === name && !isExcluded(toRow([...cells, cell])));
    return allowed.length === 0 ? [] : complete([...cells, best(allowed, (cell) => gain(cell, cells))]);
  };

  const rows: RowOf<T>[] = [];
  for (;;) {
    const first = best(all, (cell) => unmet.get(cell).size);
    const partners = [...unmet.get(first)];
    if (partners.length === 0) return rows;
    const candidates = Array.from({ length: candidatesPerRow }, () =>
      complete([first, pick(random, partners)]),
    );
    const chosen = best(candidates, (cells) => cells.reduce((sum, cell) => sum + gain(cell, cells), 0));
    if (chosen.length === 0)
      throw new Error(`no row has ${first.join('=')} and any of ${partners.join(' ')}`);
    for (const cell of chosen) for (const other of chosen) unmet.get(cell).delete(other);
    rows.push(toRow(all.filter((cell) => chosen.includes(cell))));
  }
}
