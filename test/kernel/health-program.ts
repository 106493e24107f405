/**
 * Runs probes on a host of the lab. Each line of its input is a list of them as JSON, which run side by side. Their
 * outcomes are printed as one line of JSON, in the same order.
 */
import { createInterface } from 'node:readline';
import { probeOnce } from '../unit/balancing/health/servers.ts';
import type { HostProbe } from './health-probes.ts';

for await (const line of createInterface({ input: process.stdin })) {
  const outcomes = await Promise.all(
    (JSON.parse(line) as HostProbe[]).map(async ({ spec, target, timeoutMs }) => {
      const { outcome, tookMs } = await probeOnce(spec, target, timeoutMs);
      return { outcome, tookMs };
    }),
  );
  console.log(JSON.stringify(outcomes));
}
