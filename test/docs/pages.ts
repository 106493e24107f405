/** The pages of the manual and their code blocks. Paths start at the repository, where every test runs. */
import { globSync, readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '#kube';

export interface Block {
  readonly heading: string;
  readonly language: string;
  /** From a comment in the first line: the name of a file, or the host that runs the commands. */
  readonly label: string | undefined;
  readonly text: string;
}

export const manualPages = ['README.md', ...globSync('docs/**/*.md').toSorted()].filter(
  (page) => !readPage(page).startsWith('<!-- Generated'),
);

export function readPage(page: string): string {
  return readFileSync(page, 'utf8');
}

export function blocksOf(page: string): Block[] {
  const blocks: Block[] = [];
  let heading = '';
  for (const [, title, language = '', text = ''] of readPage(page).matchAll(
    /^#+ (.+)$|^```(\w*)\n([^]*?)^```$/gm,
  )) {
    if (title !== undefined) heading = title;
    else blocks.push({ heading, language, label: /^# (.+)\n/.exec(text)?.[1], text });
  }
  return blocks;
}

/** A block without a language is a shell block too. */
export function isShell({ language }: Block): boolean {
  return language === 'sh' || language === '';
}

/** One command for each line, without comments. */
export function commandsOf({ text }: Block): string[] {
  return text
    .replaceAll(/\\\n */g, '')
    .split('\n')
    .map((line) => line.replace(/(?:^| +)# .*/, ''))
    .filter((line) => line !== '');
}

export function objectsOf({ text }: Block): KubeObject[] {
  return parseAllDocuments(text).map((document) => {
    if (document.errors[0] !== undefined) throw document.errors[0];
    return document.toJS() as KubeObject;
  });
}
