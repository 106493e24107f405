import type { CommandIo } from './command.ts';

/**
 * Matches the program's name at the start of a message, or where a command line begins. It does not match after the
 * `--` of "kubectl exec", because that command runs in a pod.
 */
const commandLine =
  /(?<=^|["`]|: | {2})lvs-operator(?=:| (?:COMMAND|--help|[a-z-]+(?=:| --help)|(?:status|inspect|ui|weights|drain|undrain|withdraw)\b))|(?<=^Usage: )lvs-operator/gm;

/** Rewrites the command lines in a help or a hint to `kubectl lvs …` if the program runs as a plugin. */
export function adaptProgramName(text: string, { isPlugin = false }: Pick<CommandIo, 'isPlugin'>): string {
  return isPlugin ? text.replaceAll(commandLine, 'kubectl lvs') : text;
}
