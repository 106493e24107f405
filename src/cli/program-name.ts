import type { CommandIo } from './command.ts';

/** The program's name at the start of a message, or where a command line begins. After `--`, it runs in a pod. */
const commandLine =
  /(?<=^|["`]|: | {2})lvs-operator(?=:| (?:COMMAND|--help|[a-z-]+(?=:| --help)|(?:status|inspect|ui|weights|drain|undrain|withdraw)\b))|(?<=^Usage: )lvs-operator/gm;

/** Rewrites the command lines in a help or a hint to `kubectl lvs …` if the program runs as a plugin. */
export function nameProgram(text: string, { isPlugin = false }: Pick<CommandIo, 'isPlugin'>): string {
  return isPlugin ? text.replaceAll(commandLine, 'kubectl lvs') : text;
}
