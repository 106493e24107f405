import type { Flag, ListedCommand } from '../command.ts';

type CommandInfo = Pick<
  ListedCommand,
  'name' | 'summary' | 'isForPlugin' | 'usage' | 'flags' | 'completions'
>;

const formatters = { bash: formatBash, zsh: formatZsh, fish: formatFish };

export type Shell = keyof typeof formatters;
export const shells = Object.keys(formatters) as readonly Shell[];

/** Formats a completion script. It holds all commands and flags, so that pressing Tab starts no process. */
export function formatCompletion(shell: Shell, commands: readonly CommandInfo[]): string {
  return formatters[shell](commands.map(withHelp));
}

function withHelp(command: CommandInfo): CommandInfo {
  const help: Flag = { name: 'help', short: 'h', type: 'boolean', description: 'Show this help.' };
  return { ...command, flags: [...command.flags, help] };
}

/**
 * Formats the response to kubectl, which asks a plugin at each Tab: the candidates, and then a directive of Cobra.
 * @param precedingWords the complete words, beginning with the command if there is one
 */
export function formatPluginCompletion(
  commands: readonly CommandInfo[],
  precedingWords: readonly string[],
  current: string,
): string {
  const [, flag, prefix = current] = /^(-[\w-]+)=(.*)$/.exec(current) ?? [];
  const { words, paths } = candidatesAfter(
    commands.map(withHelp),
    flag === undefined ? precedingWords : [...precedingWords, flag],
    prefix,
  );
  const candidates = words.filter((word) => word.startsWith(prefix));
  // With Cobra's directive 0, the shell completes paths if there is no candidate. Directive 4 (NoFileComp) prevents
  // that.
  return [...candidates, paths === undefined ? ':4\n' : ':0\n'].join('\n');
}

function candidatesAfter(
  commands: readonly CommandInfo[],
  precedingWords: readonly string[],
  prefix: string,
): Candidates {
  const [first = 'help'] = precedingWords;
  const command = commands.find(({ name }) => name === first);
  const flags = command?.flags ?? commands.flatMap((entry) => entry.flags);
  const flagAwaitingValue = flags.find(
    (flag) => flag.type === 'string' && spellingsOf(flag).includes(precedingWords.at(-1) ?? ''),
  );
  if (flagAwaitingValue !== undefined) return candidatesOf(flagAwaitingValue.placeholder);
  if (command === undefined) {
    const isNameNext = first === 'help' || first.startsWith('-');
    return {
      words: isNameNext ? commands.filter(({ isForPlugin }) => isForPlugin).map(({ name }) => name) : [],
      paths: undefined,
    };
  }
  return prefix.startsWith('-')
    ? { words: flags.map(({ name }) => `--${name}`), paths: undefined }
    : candidatesOfArguments(command);
}

/** What can be offered for a value: the lower-case words of its placeholder, and paths for FILE and DIR. */
interface Candidates {
  readonly words: readonly string[];
  readonly paths: 'files' | 'folders' | undefined;
}

function candidatesOf(placeholder = ''): Candidates {
  const parts = placeholder.split(/[^\w:-]+/);
  const folders = parts.includes('DIR') ? 'folders' : undefined;
  return {
    words: parts.filter((part) => /^[a-z][a-z\d-]*$/.test(part)),
    paths: parts.includes('FILE') ? 'files' : folders,
  };
}

/** The arguments are what remains of the usage line without the command's name and its flags. */
function candidatesOfArguments({ name, usage, completions = [] }: CommandInfo): Candidates {
  const { words, paths } = candidatesOf(
    usage.slice(name.length).replaceAll(/(?<![\w-])--?[a-z][\w-]*(?: [^\s\])]+)?/g, ''),
  );
  return { words: [...words, ...completions], paths };
}

function spellingsOf({ name, short }: Flag): readonly string[] {
  return short === undefined ? [`--${name}`] : [`--${name}`, `-${short}`];
}

function firstSentence(text: string): string {
  return text.replace(/\.(?: .*)?$/s, '');
}

function quote(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

function formatBash(commands: readonly CommandInfo[]): string {
  const offer = ({ words, paths }: Candidates): string =>
    `words=${quote(words.join(' '))} paths=${{ files: '-f', folders: '-d', none: '' }[paths ?? 'none']}`;
  const cases = commands.flatMap((command) => [
    ...command.flags
      .filter((flag) => flag.type === 'string')
      .map((flag) => {
        const patterns = spellingsOf(flag).map((spelling) => `${command.name}/${spelling}/*`);
        return `${patterns.join(' | ')}) ${offer(candidatesOf(flag.placeholder))} ;;`;
      }),
    `${command.name}/*/-) words=${quote(command.flags.map(({ name }) => `--${name}`).join(' '))} ;;`,
    `${command.name}/*) ${offer(candidatesOfArguments(command))} ;;`,
  ]);
  return `_lvs_operator() {
  local current=\${COMP_WORDS[COMP_CWORD]} previous=\${COMP_WORDS[COMP_CWORD - 1]} words= paths= dash=
  # Bash splits --flag=value into three words.
  if [[ $current == = ]]; then current=; elif [[ $previous == = ]]; then previous=\${COMP_WORDS[COMP_CWORD - 2]}; fi
  [[ $current == -* ]] && dash=-
  if ((COMP_CWORD == 1)) || [[ \${COMP_WORDS[1]} == help ]]; then
    words=${quote(commands.map(({ name }) => name).join(' '))}
  else
    case \${COMP_WORDS[1]}/\${previous//\\//}/$dash in
      ${cases.join('\n      ')}
    esac
  fi
  mapfile -t COMPREPLY < <(compgen $paths -W "$words" -- "$current")
  [[ -z $paths ]] || compopt -o filenames 2>/dev/null
  return 0
}
complete -F _lvs_operator lvs-operator
`;
}

function formatZsh(commands: readonly CommandInfo[]): string {
  const action = ({ words, paths }: Candidates): string => {
    if (paths === 'files' && words.length > 0) return `{compadd ${words.join(' ')}; _files}`;
    if (paths !== undefined) return paths === 'files' ? '_files' : '_files -/';
    return words.length > 0 ? `(${words.join(' ')})` : ' ';
  };
  const escape = (text: string): string => text.replaceAll(/[[\]:\\]/g, '\\$&');
  const cases = commands.map((command) => {
    const flags = command.flags.flatMap((flag) =>
      spellingsOf(flag).map((spelling) => {
        const description = `[${escape(firstSentence(flag.description))}]`;
        if (flag.type === 'boolean') return `${spelling}${description}`;
        const value = `${escape(flag.placeholder ?? 'VALUE')}:${action(candidatesOf(flag.placeholder))}`;
        return `${spelling}${spelling.startsWith('--') ? '=' : '+'}${description}:${value}`;
      }),
    );
    const rest = action(candidatesOfArguments(command));
    // An argument without an action would keep zsh from completing a flag in its place.
    const specifications = rest === ' ' ? flags : [...flags, `*:argument:${rest}`];
    return `${command.name}) _arguments \\\n      ${specifications.map(quote).join(' \\\n      ')} ;;`;
  });
  return `#compdef lvs-operator
_lvs-operator() {
  if ((CURRENT == 2)) || [[ $words[2] == help ]]; then
    local -a names=(
      ${commands.map(({ name, summary }) => quote(`${name}:${firstSentence(summary)}`)).join('\n      ')}
    )
    _describe command names
    return
  fi
  shift words
  ((CURRENT--))
  case $words[1] in
    ${cases.join('\n    ')}
  esac
}
# The file is either loaded from fpath at the first Tab, or sourced.
if [[ $zsh_eval_context[-1] == loadautofunc ]]; then _lvs-operator "$@"; else compdef _lvs-operator lvs-operator; fi
`;
}

function formatFish(commands: readonly CommandInfo[]): string {
  const quoteText = (text: string): string => `'${firstSentence(text).replaceAll(/['\\]/g, '\\$&')}'`;
  const offer = ({ words, paths }: Candidates): string => {
    if (paths === 'files' && words.length > 0) return ` -F -a '${words.join(' ')}'`;
    if (paths !== undefined) return paths === 'files' ? ' -F' : " -f -a '(__fish_complete_directories)'";
    return words.length > 0 ? ` -f -a '${words.join(' ')}'` : ' -f';
  };
  const lines = commands.flatMap((command) => {
    const within = `-n '__lvs_operator_is ${command.name}'`;
    return [
      `-n '__fish_is_first_arg; or __lvs_operator_is help' -f -a ${command.name} -d ${quoteText(command.summary)}`,
      `${within}${offer(candidatesOfArguments(command))}`,
      ...command.flags.map(({ name, short, type, placeholder, description }) => {
        const value = type === 'string' ? ` -r${offer(candidatesOf(placeholder))}` : '';
        return `${within} -l ${name}${short === undefined ? '' : ` -s ${short}`}${value} -d ${quoteText(description)}`;
      }),
    ];
  });
  return `function __lvs_operator_is
    set -l words (commandline -opc)
    test "$words[2]" = $argv[1]
end
${lines.map((line) => `complete -c lvs-operator ${line}\n`).join('')}`;
}
