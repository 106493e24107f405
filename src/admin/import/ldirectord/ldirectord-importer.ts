import type { Importer } from '../importer.ts';
import { convertTable } from '../table/convert-table.ts';
import { iptablesFlag } from '../table/firewall-marks.ts';
import { readLdirectordTable } from './read-table.ts';

export const ldirectordImporter: Importer = {
  name: 'ldirectord',
  reads: 'ldirectord.cf',
  flags: [iptablesFlag],
  convert: (input) => convertTable(readLdirectordTable(input), input),
};
