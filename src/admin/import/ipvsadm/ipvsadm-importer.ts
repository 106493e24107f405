import type { Importer } from '../importer.ts';
import { convertTable } from '../table/convert-table.ts';
import { iptablesFlag } from '../table/firewall-marks.ts';
import { readIpvsadmTable } from './read-table.ts';

export const ipvsadmImporter: Importer = {
  name: 'ipvsadm',
  reads: 'the output of ipvsadm -Sn, or ipvsadm commands',
  flags: [iptablesFlag],
  convert: (input) => convertTable(readIpvsadmTable(input), input),
};
