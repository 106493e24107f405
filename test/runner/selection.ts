/** Which test files a run takes, and how they are grouped into processes. */
import { globSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { locate } from '../source/parts.ts';
import { layers } from './layers/index.ts';
import type { Layer, Part, Place } from './layers/layer.ts';
import { repository } from './native.ts';

/** Test files that run in one process, one after the other. */
export interface TestProcess {
  /** Relative to the repository. */
  readonly files: readonly string[];
  readonly place: Place;
  /** Only tests whose name matches; undefined: all. */
  readonly namePattern: string | undefined;
}

function listPart({ files, containing }: Part): string[] {
  return globSync([...files], { cwd: repository }).filter((file) => containing?.test(readText(file)) ?? true);
}

/** The parts that take files away from a fallback. */
function findRivals(fallback: Part): Part[] {
  const parts = layers.flatMap((layer) => layer.parts);
  return parts.filter(({ isRepeat, isFallback }, index) =>
    isFallback === true ? index > parts.indexOf(fallback) : isRepeat !== true,
  );
}

/** The files of a layer, each with the place where it runs. */
export function listFiles(layer: Layer): Map<string, Place> {
  const places = new Map<string, Place>();
  for (const part of layer.parts) {
    const taken = new Set(part.isFallback === true ? findRivals(part).flatMap(listPart) : []);
    for (const file of listPart(part).toSorted())
      if (!taken.has(file) && !places.has(file)) places.set(file, part.place);
  }
  return places;
}

/** @param filter keeps the files whose path has this text, and of the others the tests whose name has it */
export function findTestProcesses(layer: Layer, filter: string | undefined): TestProcess[] {
  const isWhole = (file: string): boolean => filter === undefined || file.includes(filter);
  const files = [...listFiles(layer)]
    .filter(([file]) => isWhole(file) || readText(file).includes(filter ?? ''))
    .map(([file, place]) => ({
      file,
      place: place === 'shared process' && isAlone(file) ? 'own process' : place,
    }));
  const groups = Map.groupBy(files, ({ file, place }) =>
    place === 'shared process' ? `${(layer.groupOf ?? folderOf)(file)} ${isWhole(file)}` : file,
  );
  const isShared = ({ place }: TestProcess): number => Number(place === 'shared process');
  return (
    [...groups.values()]
      .map((group) => ({
        files: group.map(({ file }) => file),
        place: group[0]?.place ?? 'own process',
        namePattern: group.every(({ file }) => isWhole(file)) ? undefined : escapeRegExp(filter ?? ''),
      }))
      // Without recorded times, files that wait begin first, and then large ones.
      .toSorted((a, b) => isShared(a) - isShared(b) || sizeOf(b) - sizeOf(a))
  );
}

/** One of `count` runs that together run everything. */
export interface Shard {
  /** From 1. */
  readonly index: number;
  readonly count: number;
}

/** @param text such as `2/6` @throws Error for any other */
export function parseShard(text: string): Shard {
  const [index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(text)?.slice(1).map(Number) ?? [];
  if (index >= 1 && index <= count) return { index, count };
  throw new Error(`There is no shard "${text}"`);
}

/** For each process of a layer that has no recorded times. */
const guessedSeconds = 100;

/** The processes of a layer, in the order in which they begin. */
export type LayerQueue = readonly [layer: Layer, processes: readonly TestProcess[]];

/**
 * Gives each process, longest first, to the shard that has the least work so far. They also begin in that order,
 * because a long one that begins last makes everybody wait.
 *
 * @param secondsOf undefined for a new file, which counts as an average one of its layer
 */
export function takeShard(
  queues: readonly LayerQueue[],
  { index, count }: Shard,
  secondsOf: (layer: string, file: string) => number | undefined,
): LayerQueue[] {
  const jobs = queues.flatMap(([layer, processes]) => {
    const known = processes.flatMap(({ files }) =>
      files.flatMap((file) => secondsOf(layer.name, file) ?? []),
    );
    const average = sum(known) / known.length;
    // The split must not depend on the processors of a machine, so it assumes two.
    const atOnce = layer.atOnce === 1 ? 1 : 2;
    return processes.map((test) => {
      const times = test.files.map((file) => secondsOf(layer.name, file) ?? average);
      return { layer, test, seconds: (known.length === 0 ? guessedSeconds : sum(times)) / atOnce };
    });
  });
  const loads = Array.from({ length: count }, () => 0);
  const taken = jobs
    .toSorted((a, b) => b.seconds - a.seconds)
    .filter(({ seconds }) => {
      const lightest = loads.indexOf(Math.min(...loads));
      loads[lightest] += seconds;
      return lightest === index - 1;
    });
  return queues.map(([layer]) => [layer, taken.filter((job) => job.layer === layer).map(({ test }) => test)]);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** A file says so if it waits, or if it changes or measures its process. */
function isAlone(file: string): boolean {
  return readText(file).includes('alone in its process');
}

/** The controller's tests are split, because they would outlast all others. */
function folderOf(file: string): string {
  if (file.startsWith('test/unit/controller/gateways/')) return 'controller/gateways';
  return locate(file.replace(/^test\/(?:unit\/)?/, 'src/')).folder;
}

function sizeOf({ files }: TestProcess): number {
  return sum(files.map((file) => statSync(path.join(repository, file)).size));
}

function readText(file: string): string {
  return readFileSync(path.join(repository, file), 'utf8');
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, '\\$&');
}
