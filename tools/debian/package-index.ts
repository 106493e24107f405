/** The list of a Debian release's packages, and which of them a package needs. */

/** The paragraph of each package in the file `Packages`, by its name. */
export type PackageIndex = ReadonlyMap<string, string>;

export function parseIndex(text: string): PackageIndex {
  const records = text.trim().split('\n\n');
  return new Map(records.map((record) => [readField(record, 'Package'), record]));
}

export function readField(record: string, name: string): string {
  return new RegExp(`^${name}: (.*)`, 'm').exec(record)?.[1] ?? '';
}

/** `a (>= 1), b:any | c` becomes `[[a], [b, c]]`. The versions of one stable release always fit together. */
function readRelations(record: string, ...fields: readonly string[]): string[][] {
  return fields
    .flatMap((name) => readField(record, name).match(/[^,]+/g) ?? [])
    .map((relation) => relation.split('|').map((choice) => choice.trim().replace(/[ :].*/, '')));
}

/**
 * @param without packages that count as present
 * @returns the paragraphs of the packages and of all that they depend on
 * @throws Error for a package that the index lacks
 */
export function resolvePackages(
  index: PackageIndex,
  names: readonly string[],
  without: readonly string[] = [],
): string[] {
  const providedBy = (record: string): string[] => readRelations(record, 'Package', 'Provides').flat();
  const present = new Set(without.flatMap((name) => [name, ...providedBy(index.get(name) ?? '')]));
  const records: string[] = [];
  const queue = names.map((name) => [name]);
  for (const choices of queue) {
    if (choices.some((name) => present.has(name))) continue;
    const record =
      choices.map((name) => index.get(name)).find((each) => each !== undefined) ??
      [...index.values()].find((each) => providedBy(each).some((name) => choices.includes(name)));
    if (record === undefined) throw new Error(`Debian has no package ${choices.join(' or ')}.`);
    records.push(record);
    for (const name of providedBy(record)) present.add(name);
    queue.push(...readRelations(record, 'Pre-Depends', 'Depends'));
  }
  return records;
}
