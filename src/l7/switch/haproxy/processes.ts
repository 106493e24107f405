import { readdirSync } from 'node:fs';
import { readText } from '#runtime';

/** `Running` includes a process that waits for a CPU or a disk. */
export type ProcessState = 'Running' | 'Sleeping' | 'Stopped' | 'Exited';

/** Reads the state of an HAProxy process. A pid that another program has reused counts as exited. */
export function readProcessState(pid: number | undefined): ProcessState {
  const letter = /^\d+ \(haproxy\) (.)/.exec(readText(`/proc/${pid}/stat`) ?? '')?.[1] ?? 'X';
  if ('ZX'.includes(letter)) return 'Exited';
  if ('Tt'.includes(letter)) return 'Stopped';
  return 'RD'.includes(letter) ? 'Running' : 'Sleeping';
}

/** Finds the master and the workers that were started with this pid file, including workers without a master. */
export function findProcesses(pidFile: string): readonly number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0 && readProcessState(pid) !== 'Exited')
    .filter((pid) => readText(`/proc/${pid}/cmdline`)?.split('\0').includes(pidFile))
    .filter((pid) => !isInContainer(pid));
}

/**
 * A process in a PID namespace below ours has several pids. If its arguments have the path of our pid file, that path
 * names another file, in its container.
 */
function isInContainer(pid: number): boolean {
  return /^NSpid:\t\d+\t/m.test(readText(`/proc/${pid}/status`) ?? '');
}
