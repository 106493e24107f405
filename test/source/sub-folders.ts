/**
 * The rules about imports inside a folder: its sub-folders have an order, and no files import each other in a circle. So a
 * reader can start with the first folder and never needs a later one to understand it.
 */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { locate } from './parts.ts';
import { findImports, projectRoot, type SourceText } from './source-text.ts';

/** The sub-folders of each folder, from the first table in its README. A file imports only from its own folder and those above. */
const foldersInOrder: ReadonlyMap<string, readonly string[]> = new Map(
  globSync('src/**/README.md', { cwd: projectRoot }).map((file) => {
    const text = readFileSync(path.join(projectRoot, file), 'utf8');
    const [firstTable = ''] = text.split(/(?<=\|)\n\n/);
    return [topFolderOf(file), [...firstTable.matchAll(/^\| `([\w-]+)`/gm)].map(([, folder = '']) => folder)];
  }),
);

/** By file, the files of the same folder that it imports. */
type ImportGraph = ReadonlyMap<string, readonly string[]>;

export function findSubFolderViolations(sources: readonly SourceText[]): string[] {
  const files = new Set(sources.map(({ file }) => file));
  const graph: ImportGraph = new Map(sources.map((source) => [source.file, listNeighbours(source, files)]));
  const circles = findCircles(graph);
  if (circles.length > 0) return circles.map((circle) => `imports in a circle: ${circle.join(' -> ')}`);
  const height = measureHeights(graph);
  return [...graph].flatMap(([file, targets]) => {
    const folder = folderOf(file);
    if (folder === undefined) return [];
    const own = placeOf(file);
    if (own < 0) return [`${file}: the folder ${folder} is missing in the table of the README beside it`];
    return targets
      .filter((target) => folderOf(target) !== folder && height(target) >= own)
      .map((target) => `${file}: must not import ${target}, which belongs to a later sub-folder`);
  });
}

/** For folders without an order of sub-folders. */
export function findImportCircles(sources: readonly SourceText[]): string[][] {
  const targetsOf = (source: SourceText): readonly string[] =>
    findImports(source).map(({ specifier }) => path.posix.join(path.posix.dirname(source.file), specifier));
  return findCircles(new Map(sources.map((source) => [source.file, targetsOf(source)])));
}

function listNeighbours(source: SourceText, files: ReadonlySet<string>): readonly string[] {
  const targets = findImports(source)
    .filter(({ specifier }) => specifier.startsWith('.'))
    .map(({ specifier }) => path.posix.join(path.posix.dirname(source.file), specifier));
  return [...new Set(targets)].filter(
    (target) => files.has(target) && topFolderOf(target) === topFolderOf(source.file),
  );
}

/** A file that lies directly in its folder stands as high as the highest folder that it needs. */
function measureHeights(graph: ImportGraph): (file: string) => number {
  const known = new Map<string, number>();
  const height = (file: string): number => {
    const before = known.get(file);
    if (before !== undefined) return before;
    const own =
      folderOf(file) === undefined ? Math.max(-1, ...(graph.get(file) ?? []).map(height)) : placeOf(file);
    known.set(file, own);
    return own;
  };
  return height;
}

/** @returns each circle once, beginning and ending with the same file */
function findCircles(graph: ImportGraph): string[][] {
  const circles: string[][] = [];
  const done = new Set<string>();
  const visit = (file: string, trail: readonly string[]): void => {
    const at = trail.indexOf(file);
    if (at >= 0) circles.push([...trail.slice(at), file]);
    if (at >= 0 || done.has(file)) return;
    for (const target of graph.get(file) ?? []) visit(target, [...trail, file]);
    done.add(file);
  };
  for (const file of graph.keys()) visit(file, []);
  return circles;
}

function topFolderOf(file: string): string {
  return locate(file).folder;
}

/** Undefined: it lies directly in its folder. */
function folderOf(file: string): string | undefined {
  const { inside } = locate(file);
  return inside.length > 1 ? inside[0] : undefined;
}

function placeOf(file: string): number {
  return (foldersInOrder.get(topFolderOf(file)) ?? []).indexOf(folderOf(file) ?? '');
}
