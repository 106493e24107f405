import { lineAt, type SourceText } from './source-text.ts';

const declarations = [
  /^(export )?(let|var) /gm,
  /^ +static (?!\w+\(|async )/gm,
  // A collection is a constant only if its type forbids changes.
  /^(export )?const \w+(?!\w|: (Readonly|readonly ))[^=]*=\s+(new |summing\b|memoize|\[\]|\{\})/gm,
];

/** Finds variables outside functions that can keep something from one call to the next. */
export function findModuleState(source: SourceText): string[] {
  return declarations
    .flatMap((pattern) => [...source.code.matchAll(pattern)])
    .map(({ index }) => `${source.file}:${lineAt(source, index)} keeps state; take a Caches as an argument`);
}
