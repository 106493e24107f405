/** Fills in the table of marks for users, and that of chains for developers. The text above each is written by hand. */
import { readFileSync } from 'node:fs';
import { iptablesChains, markPurposes, nftablesChains } from '#host-network/pure';
import type { GeneratedFile } from './generated-file.ts';

export function renderChainTables(): GeneratedFile[] {
  return [
    renderTableAtEnd('docs/reference/packet-path.md', 'marks.ts', [
      ['mark', 'what it does', 'it comes with'],
      ...markPurposes.map(([marks, purpose, feature]) => [`\`${marks}\``, purpose, feature]),
    ]),
    renderTableAtEnd('src/kernel/host-network/README.md', 'own-chains.ts', [
      ['chain', 'table', 'reached from', 'what it does', 'it comes with'],
      ...[...Object.values(iptablesChains), ...Object.values(nftablesChains)].map(
        ({ name, table, from, purpose, feature }) => [`\`${name}\``, table, from, purpose, feature],
      ),
    ]),
  ];
}

function renderTableAtEnd(
  path: string,
  source: string,
  [head = [], ...rows]: readonly (readonly string[])[],
): GeneratedFile {
  const marker = `<!-- "npm run generate" writes the rest of this page from ${source}. -->`;
  const [written] = readFileSync(new URL(`../${path}`, import.meta.url), 'utf8').split(marker);
  const formatRow = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const lines = [marker, '', formatRow(head), `|${'---|'.repeat(head.length)}`, ...rows.map(formatRow)];
  return { path, content: `${written}${lines.join('\n')}\n` };
}
