import { obeyStopSignals } from './process/stop-signal.ts';
import { sizeHeapFor } from './process/v8-flags.ts';
import { completePlugin, runCommandLine } from './run.ts';

/**
 * The entry point. It connects the command line to this process: its arguments, environment, standard streams and exit
 * status. Commands get the streams and the environment as a `CommandIo`, so that tests can replace them.
 */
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
  // kubectl runs the program under this name to complete the arguments of `kubectl lvs`.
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
