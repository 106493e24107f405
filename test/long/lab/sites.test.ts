/** Every pair of values of test/site/table.ts. `LVS_SITES='DR firewall=ufw, NAT event=drain'` runs those rows instead. */
import { testRow } from '../../site/law.ts';
import { generateRows, parseRow } from '../../site/table.ts';

for (const row of process.env['LVS_SITES']?.split(',').map(parseRow) ?? generateRows()) testRow(row);
