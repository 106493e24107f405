import assert from 'node:assert/strict';
import { it } from 'node:test';
import { parseOrca } from '../../../../src/balancing/load-sources/server-report.ts';

const missing = 'sent a report without application_utilization and cpu_utilization';

for (const [text, expected] of [
  ['{"application_utilization":0}', { utilisation: 0 }],
  ['{}', { utilisation: 0 }],
  ['{"memUtilization":0.3}', { utilisation: 0, memory: 0.3 }],
  ['{"application_utilization":0,"cpu_utilization":0.4}', { utilisation: 0.4 }],
  ['{"applicationUtilization":0.7,"cpuUtilization":0.4}', { utilisation: 0.7 }],
  ['{"status":"ok"}', missing],
  ['{"cpu_utilization":"high"}', missing],
  ['{"rps_fractional":80}', missing],
] as const) {
  it(`reads the ORCA report ${text}`, () => assert.deepEqual(parseOrca(text), expected));
}
