/**
 * Runs probes on a host of the lab: `node health-program.ts PROBES` with a list as JSON. All run side by side. Their
 * outcomes are printed as one line of JSON, in the same order.
 */
import { probeOnce } from '../unit/balancing/health/servers.ts';
import type { HostProbe } from './health-probes.ts';

const probes = JSON.parse(process.argv[2] ?? '[]') as HostProbe[];
const outcomes = await Promise.all(
  probes.map(async ({ spec, target, timeoutMs }) => {
    const { outcome, tookMs } = await probeOnce(spec, target, timeoutMs);
    return { outcome, tookMs };
  }),
);
process.stdout.write(`${JSON.stringify(outcomes)}\n`, () => process.exit(0));
