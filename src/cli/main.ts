import { obeyStopSignals } from './process/stop-signal.ts';
import { sizeHeapFor } from './process/v8-flags.ts';
import { completePlugin, runCommandLine } from './run.ts';

/** The only place that uses the global `process`; other code gets what it needs as arguments. */
async function runProcess(): Promise<void> {
  obeyStopSignals();
  // A director sizes its heap later, after its first reconcile.
  if (process.argv[2] !== 'director') sizeHeapFor(process.argv[2] ?? '');
  // A closed pipe ("| head", or a log collector that exited) must not terminate the process.
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') throw error;
    });
  }
  if (process.argv[1]?.endsWith('/kubectl_complete-lvs') === true) {
    process.stdout.write(await completePlugin(process.argv.slice(2)));
    return;
  }
  process.exitCode = await runCommandLine(process.argv.slice(2), {
    out: (text) => process.stdout.write(text),
    err: (text) => process.stderr.write(text),
    env: process.env,
    isTerminal: process.stdout.isTTY === true,
    columns: process.stdout.isTTY && process.stdout.columns > 0 ? process.stdout.columns : undefined,
    isPlugin: process.argv[1]?.endsWith('/kubectl-lvs') === true,
  });
}

await runProcess();
