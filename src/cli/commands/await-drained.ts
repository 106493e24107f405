import { readDirectorStatus } from '#api';
import { pause } from '#base';
import { directorType, parserOf, type ClusterConnection } from '#cluster';
import { isKubeError, systemTimers, type KubeObject } from '#kube';
import type { CommandIo } from '../command.ts';
import type { DrainProgress } from '#cluster-overview';
import { adaptProgramName } from '../program-name.ts';

interface DirectorDrain {
  readonly connection: Pick<ClusterConnection, 'client'>;
  /** The name of the Director. */
  readonly name: string;
  /** The Director's generation that requested the drain. A status for an earlier one is ignored. */
  readonly generation: number;
  /** Aborts when the user stops waiting. */
  readonly signal: AbortSignal;
}

const intervalMs = 1000;

/**
 * Waits until no connection is left, and prints the progress.
 * @returns the exit status: 1 when it is not drained
 */
export async function awaitDrained(
  read: () => Promise<DrainProgress>,
  {
    subject,
    io,
    signal,
  }: {
    readonly subject: string;
    readonly io: Pick<CommandIo, 'out' | 'err' | 'isPlugin'>;
    readonly signal: AbortSignal;
  },
): Promise<number> {
  let lastMessage = '';
  while (!signal.aborted) {
    const state = await read();
    if (state.kind === 'failed') {
      io.err(`${state.message}\n`);
      return 1;
    }
    if (state.message !== lastMessage) io.out(`${adaptProgramName(state.message, io)}\n`);
    lastMessage = state.message;
    if (state.kind === 'drained') return 0;
    await pause(systemTimers, intervalMs, signal);
  }
  io.err(`Stopped waiting. ${subject} is still draining.\n`);
  return 1;
}

/**
 * Reads the drain state, and tolerates an API server outage.
 * @throws KubeError when the Director does not exist or may not be read
 */
export async function readDirectorDrain(options: DirectorDrain): Promise<DrainProgress> {
  const { connection, name, signal } = options;
  try {
    return drainStateOf(await connection.client.get(directorType, { name }, { signal }), options);
  } catch (error) {
    if (!signal.aborted && !(isKubeError(error) && error.isRetryable)) throw error;
    return { kind: 'draining', message: 'The API server does not respond. Retrying.' };
  }
}

function drainStateOf(object: KubeObject, { name, generation }: DirectorDrain): DrainProgress {
  if (parserOf('Director')(object).spec.maintenance?.drain !== true)
    return { kind: 'failed', message: `Another user ended the drain of Director ${name}.` };
  const { conditions } = readDirectorStatus({
    status: object['status'] as Readonly<Record<string, unknown>>,
  });
  const drained = conditions.find(({ type }) => type === 'Drained');
  if (drained === undefined || (drained.observedGeneration ?? 0) < generation)
    return { kind: 'draining', message: `Waiting for Director ${name} to begin.` };
  return { kind: drained.status === 'True' ? 'drained' : 'draining', message: drained.message };
}
