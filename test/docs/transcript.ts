/** Blocks in which a page shows commands after a `$`, each with its output. */
import assert from 'node:assert/strict';
import { blocksOf, type Block } from './pages.ts';

export interface Exchange {
  readonly command: string;
  readonly shown: string;
}

export function isTranscript({ language, text }: Block): boolean {
  return language === 'text' && /^\$ /m.test(text);
}

export function listExchanges(transcript: string): Exchange[] {
  return transcript
    .split(/^\$ /m)
    .slice(1)
    .map((part) => {
      const [line = '', ...shown] = part.split('\n');
      return { command: line.replace(/ +# .*/, ''), shown: shown.join('\n') };
    });
}

/** @throws AssertionError if the section shows no output */
export function findExchanges(page: string, heading: string): Exchange[] {
  const blocks = blocksOf(page).filter((block) => block.heading === heading && isTranscript(block));
  assert.ok(blocks.length > 0, `${page} shows no output below "${heading}"`);
  return blocks.flatMap(({ text }) => listExchanges(text));
}

export function assertShown({ command, shown }: Exchange, output: string): true {
  assert.deepEqual(
    normalize(output),
    normalize(shown),
    `The page shows:\n${shown}\n"${command}" prints:\n${output}`,
  );
  return true;
}

/**
 * Leaves out what differs between runs: ages, line numbers, the order of rows, allocated addresses and ports, the
 * winner of an election, whether a client was sampled yet, the addresses and connections of pods, and estimated
 * weights above 0.
 */
function normalize(output: string): string[] {
  return output
    .split('\n')
    .map((line) =>
      line
        .trim()
        .replaceAll(/ +/g, ' ')
        .replace(/\b(?:\d+[smh])+\b/, 'AGE')
        .replace(/ LoadBalancer \S+ (\S+ \d+):\d+/, ' LoadBalancer $1')
        .replace(/ 192\.0\.2\.\d+ (?=80, 443 )/, ' VIP ')
        .replace(/ (?:Master|Backup) (.*) \S+$/, ' ROLE $1')
        .replace(/@if\d+|^Not yet proven .*/, '')
        .replace(/^<stdin>:\d+:/, '')
        .replace(/^192\.0\.2\.\d+$/, 'VIP')
        .replace(/^-> 10\.244\.[\d.]+(.*) [1-9]\d* \d+ \d+$/, '-> POD$1 WEIGHT')
        .replace(/(?<=CapacityEstimate )[1-9][\d-]*$/, 'WEIGHT'),
    )
    .filter((line) => line !== '')
    .toSorted();
}
