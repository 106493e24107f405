import { basename } from 'node:path/posix';
import { maxScripts, type HookSpec, type TrackedScriptSpec } from '#api';
import type { IpAddress } from '#base';
import { dropInFile, listDropInLines, type Script } from '#runtime';
import type { ImportInput, DeepPartial } from '../importer.ts';
import { infoNote, type SourceLocation } from '../notes.ts';
import { createNamer } from './names.ts';
import type { LvsTable } from './table.ts';

/** A command in the configuration that is being imported, with the user and group that run it there. */
export interface SourceScript extends Omit<Script, 'name'> {
  readonly at: SourceLocation;
}

/** Either the name of the declared script, or a sentence that says why there is none. */
export type ScriptDeclaration =
  { readonly name: string } | { readonly name?: undefined; readonly why: string };

const secretWord =
  /passw|secret|token|api.?key|(?:^|[-_])(?:pass|pwd?|auth)(?:=|$)|^[^/\s]*:[^/\s]*@|:\/\/[^/]*@/i;
/** Options that seem to give a password. `-p` counts only if its value looks neither like a port nor like a path. */
const secretOption = /(?:^| )(?:-[pP] ?(?!\d{1,5}(?: |$)|[ /])\S|-u \S+:|\S*redis-cli .*-a )/;

/** Collects the scripts, hooks and tracked scripts of an import. Equal commands share one script. */
export class ScriptList {
  readonly hooks: DeepPartial<HookSpec>[] = [];
  readonly tracked: DeepPartial<TrackedScriptSpec>[] = [];
  readonly #target: ImportInput['target'];
  readonly #scripts = new Map<string, Script>();
  readonly #uniqueName = createNamer();
  /** The place of the first script, where the note about the systemd drop-in goes. */
  #firstScriptAt: SourceLocation | undefined;

  constructor(target: ImportInput['target']) {
    this.#target = target;
  }

  /** Adds a script to the director's `scripts`, unless it cannot be imported, or an equal one is already there. */
  declare({ at, ...script }: SourceScript, preferredName?: string): ScriptDeclaration {
    const { command } = script;
    const [program = '', ...args] = command;
    if (this.#target === 'cluster')
      return { why: 'Directors in a cluster run no scripts. They have other checks, events and metrics.' };
    const values = args.filter((word) => !/^\/[\w./-]*$/.test(word));
    if (values.some((word) => secretWord.test(word)) || secretOption.test(command.join(' ')))
      return { why: 'Its arguments seem to hold a password, which is not copied. Declare it under scripts.' };
    if (
      !/^(?:\/.+|[^/\s]+)$/.test(program) ||
      command.length > 256 ||
      command.some((word) => /\0|.{4097}/s.test(word))
    )
      return {
        why: 'Its command is too long, or its program has no absolute path. Declare it under scripts.',
      };
    const key = JSON.stringify(script);
    const known = this.#scripts.get(key);
    if (known !== undefined) return { name: known.name };
    if (this.#scripts.size >= maxScripts) return { why: `A director has at most ${maxScripts} scripts.` };
    const name = this.#uniqueName(toName(preferredName ?? basename(program).replace(/\.\w+$/, '')));
    this.#scripts.set(key, { name, ...script });
    this.#firstScriptAt ??= at;
    return { name };
  }

  /** Returns the table with the scripts in its DirectorConfiguration. */
  addTo(table: LvsTable): LvsTable {
    if (this.#firstScriptAt === undefined) return table;
    const { at = this.#firstScriptAt, configuration, notes = [] } = table.director ?? {};
    const scripts = [...this.#scripts.values()];
    const lines = listDropInLines(scripts).map((line) => `'${line}'`);
    const dropIn = String.raw`printf '%s\n' ${lines.join(' ')} | install -D -m 644 /dev/stdin ${dropInFile}`;
    const settings = {
      scripts,
      hooks: this.hooks.length > 0 ? this.hooks : undefined,
      trackedScripts: this.tracked.length > 0 ? this.tracked : undefined,
    };
    return {
      ...table,
      director: {
        at,
        configuration: Object.assign({}, configuration, settings),
        notes: [
          ...notes,
          infoNote(
            this.#firstScriptAt,
            `Scripts need a systemd drop-in: ${dropIn} && systemctl daemon-reload`,
          ),
        ],
      },
    };
  }
}

function toName(text: string): string {
  const name = text.toLowerCase().replaceAll(/[^a-z0-9]+/g, '-');
  return name.slice(0, 40).replaceAll(/^-|-$/g, '') || 'script';
}

/** Replaces the address of the checked server by its variable, so that all servers share one script. */
export function replaceServerAddress(
  [program = '', ...args]: readonly string[],
  server: IpAddress,
): readonly string[] {
  const address = new RegExp(`(?<![\\w.])${server.replaceAll('.', '\\.')}(?![\\w.])`, 'g');
  return [program, ...args.map((word) => word.replaceAll(address, () => '$(LVS_RIP)'))];
}
