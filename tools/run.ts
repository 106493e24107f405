import { spawnSync } from 'node:child_process';

/**
 * @param env is added to the environment of this process
 * @returns standard output
 * @throws Error with the end of what the command has printed
 */
export function run(
  [command = '', ...args]: readonly string[],
  cwd?: string,
  env: NodeJS.ProcessEnv = {},
): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    env: { ...process.env, ...env },
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  if (status === 0) return stdout;
  const reason = (error?.message ?? stderr).trim().split('\n').slice(-3).join(' ');
  throw new Error(`"${command} ${args[0]}" failed (${reason}).`);
}
