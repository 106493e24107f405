import type { Importer } from './importer.ts';

/** All sources, in the order in which the help lists them. */
export const importers: readonly Importer[] = [];
