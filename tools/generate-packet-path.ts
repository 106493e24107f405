/** Fills in the tables of docs/reference/packet-path.md. The text above them is written by hand. */
import { readFileSync } from 'node:fs';
import { iptablesChains, markPurposes, nftablesChains } from '#host-network/pure';
import type { GeneratedFile } from './generated-file.ts';

const path = 'docs/reference/packet-path.md';
const marker = '<!-- "npm run generate" writes the rest of this page from own-chains.ts and marks.ts. -->';

export function renderPacketPath(): GeneratedFile {
  const [written] = readFileSync(new URL(`../${path}`, import.meta.url), 'utf8').split(marker);
  const rows = [
    ...[...Object.values(iptablesChains), ...Object.values(nftablesChains)].map(
      ({ name, table, from, purpose, feature }) =>
        `| \`${name}\` | ${table} | ${from} | ${purpose} | ${feature} |`,
    ),
    ...markPurposes.map(([marks, purpose, feature]) => `| \`${marks}\` | | | ${purpose} | ${feature} |`),
  ];
  const head = [
    '| chain or mark | table | reached from | what it does | it comes with |',
    '|---|---|---|---|---|',
  ];
  return { path, content: `${written}${[marker, '', ...head, ...rows].join('\n')}\n` };
}
