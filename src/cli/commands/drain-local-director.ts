import type { DirectorMaintenance } from '#api';
import { pause } from '#base';
import type { DirectorCondition } from '#director';
import { systemTimers } from '#kube';
import type { CommandIo } from '../command.ts';
import { askControlSocket, controlSocketFile } from '../process/control-socket.ts';
import type { DrainRequest, DrainResponse } from '../process/drain-requests.ts';
import { noSuccessorWarning, localClientsRefusedNote } from './find-successor.ts';

export interface LocalDrain {
  readonly stateDirectory: string;
  /** Null ends the drain. */
  readonly maintenance: DirectorMaintenance | null;
  /** Aborts when the user stops waiting. Undefined if the command does not wait for the last connection. */
  readonly waitSignal: AbortSignal | undefined;
  readonly io: Pick<CommandIo, 'out' | 'err'>;
}

interface DirectorState {
  readonly conditions: ReadonlyMap<DirectorCondition['type'], DirectorCondition>;
  /** Whether another director is known that can take over. */
  readonly hasSuccessor: boolean;
  readonly warnings?: readonly string[];
}

const intervalMs = 250;
/** How often the command polls for the director to apply the request, before it gives up. */
const maxAttempts = 120;

class DrainFailure extends Error {
  override readonly name = 'DrainFailure';
}

/** Drains or undrains the director that runs from files on this host. @returns the exit status */
export async function drainLocalDirector(drain: LocalDrain): Promise<number> {
  const { maintenance, waitSignal, io } = drain;
  try {
    if (maintenance !== null) {
      const { warnings = [] } = await askDirector(drain.stateDirectory, {
        about: 'drain',
        wantsWarnings: true,
      });
      for (const warning of warnings) io.err(`Warning: ${warning}\n`);
    }
    const { hasSuccessor } = await requestMaintenance(drain);
    io.out(
      maintenance === null
        ? 'This director takes new connections again.\n'
        : 'This director drains: it takes no new connections.\n',
    );
    if (maintenance !== null) io.out(localClientsRefusedNote);
    if (maintenance !== null && !hasSuccessor) io.err(noSuccessorWarning);
    if (waitSignal !== undefined) await awaitLastConnection(drain, waitSignal);
    return 0;
  } catch (error) {
    if (!(error instanceof DrainFailure)) throw error;
    io.err(`lvs-operator ${maintenance === null ? 'undrain' : 'drain'}: ${error.message}\n`);
    return 1;
  }
}

/** Sends the request, and waits until a reconcile has applied it. */
async function requestMaintenance({ stateDirectory, maintenance }: LocalDrain): Promise<DirectorState> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const state = await askDirector(stateDirectory, { about: 'drain', maintenance });
    if (state.conditions.has('Drained') === (maintenance !== null)) return state;
    await pause(systemTimers, intervalMs, new AbortController().signal);
  }
  throw new DrainFailure('the director has not applied the request yet. See "lvs-operator status".');
}

async function awaitLastConnection({ stateDirectory, io }: LocalDrain, signal: AbortSignal): Promise<void> {
  let printed = '';
  while (!signal.aborted) {
    const drained = (await askDirector(stateDirectory, { about: 'drain' })).conditions.get('Drained');
    if (drained === undefined) throw new DrainFailure('another user ended the drain.');
    if (drained.message !== printed) io.out(`${drained.message}\n`);
    printed = drained.message;
    if (drained.status === 'True') return;
    await pause(systemTimers, intervalMs, signal);
  }
  throw new DrainFailure('stopped waiting. This director is still draining.');
}

async function askDirector(stateDirectory: string, drainRequest: DrainRequest): Promise<DirectorState> {
  const file = controlSocketFile(stateDirectory);
  let response: DrainResponse;
  try {
    response = JSON.parse(await askControlSocket(file, JSON.stringify(drainRequest))) as DrainResponse;
  } catch (error) {
    const reason = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    throw new DrainFailure(
      `no director responds at ${file} (${reason}). Run this as root on the director, with its --state-dir. ` +
        'In a cluster, name the node: "director NODE".',
    );
  }
  if ('problem' in response) throw new DrainFailure(`${response.problem}.`);
  return {
    ...response,
    conditions: new Map(response.conditions.map((condition) => [condition.type, condition])),
  };
}
