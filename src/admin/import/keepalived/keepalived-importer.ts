import type { ImportInput, Importer } from '../importer.ts';
import { convertTable } from '../table/convert-table.ts';
import { iptablesFlag, readFirewallMarks } from '../table/firewall-marks.ts';
import type { LvsTable } from '../table/table.ts';
import { readHostSettings, readDirectorsFlag } from './director.ts';
import { Preprocessor } from './preprocessor.ts';
import { ScriptReader } from './scripts.ts';
import { parseStatements } from './statement.ts';
import { takeUserNotes } from './unread.ts';
import { readVirtualServers } from './virtual-servers.ts';

export const keepalivedImporter: Importer = {
  name: 'keepalived',
  reads: 'keepalived.conf, with the files that it includes',
  flags: [
    {
      name: 'config-id',
      placeholder: 'ID',
      description: 'the host that lines with @ID are read for. Default: the name of this host.',
    },
    {
      name: 'directors',
      placeholder: 'IP,IP',
      description:
        'the addresses of all directors; one gives no failover. Default: unicast_src_ip and unicast_peer.',
    },
    iptablesFlag,
  ],
  convert: (input) => convertTable(readKeepalivedTable(input), input),
};

/** Parses keepalived.conf into the IPVS services and host settings that it describes, with notes for the user. */
function readKeepalivedTable(input: ImportInput): LvsTable {
  const preprocessor = new Preprocessor(input.files, input.flags['config-id'] ?? readHostName(input));
  const root = parseStatements(preprocessor.run(input.file), input.file.name);
  const marks = readFirewallMarks(input);
  const scripts = new ScriptReader(root, input);
  const services = readVirtualServers(root, marks, scripts);
  const directors = readDirectorsFlag(input);
  if (directors?.length !== 1) scripts.readVrrp(root, services);
  const hostSettings = readHostSettings(root, services, input, directors);
  return scripts.list.addTo({
    services,
    ...hostSettings,
    notes: [...preprocessor.notes, ...takeUserNotes(root)],
  });
}

function readHostName({ files }: ImportInput): string {
  const file = files.read('/proc/sys/kernel/hostname');
  return file.ok ? file.text.trim().replace(/\..*/, '') : '';
}
