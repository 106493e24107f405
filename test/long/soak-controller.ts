/** A controller whose lease outlasts the jumps of its clock. It replies to each message with its metrics. */
import { systemClock } from '../../src/cli/system-clock.ts';
import { connectCluster, countResponses } from '#cluster';
import { allMetrics, runController } from '#controller';
import { systemTimers } from '#kube';
import { Metrics } from '#metrics';

const [file, namespace] = process.argv.slice(2);
const metrics = new Metrics(allMetrics);
const dayMs = 86_400_000;
const ignore = (): void => {};
await runController({
  connection: connectCluster({
    kubeconfig: { file },
    userAgent: 'lvs-controller/test',
    onResponse: countResponses(metrics),
    random: Math.random,
    clock: systemClock,
    timers: systemTimers,
  }),
  logger: { debug: ignore, info: ignore, warn: ignore, error: console.error },
  namespace,
  identity: 'soak',
  lease: { durationMs: 3 * dayMs, renewDeadlineMs: 2 * dayMs, retryPeriodMs: 2000 },
  metrics,
});
process.on(
  'message',
  () => void Array.fromAsync(metrics.text()).then((parts) => process.send?.(parts.join(''))),
);
process.on('disconnect', () => process.exit());
process.send?.('');
