import { runCommandLine } from '../../../src/cli/run.ts';

/**
 * Runs a command line in this process: `runProduct` without the start of a program, which takes more time than most
 * commands do. What the program adds, streams and exit status, is the same for every command.
 */
export async function runCommand(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
  onOutput: (text: string) => void = () => {},
): Promise<{ code: number; stdout: string; stderr: string }> {
  let stdout = '';
  let stderr = '';
  const code = await runCommandLine(args, {
    out: (text) => {
      stdout += text;
      onOutput(text);
    },
    err: (text) => (stderr += text),
    env,
    isTerminal: false,
  });
  return { code, stdout, stderr };
}
