import type { HealthCheckSpec, HookEvent, HookSpec } from '#api';
import { tryParseIpAddress, type IpAddress } from '#base';
import type { ImportInput, DeepPartial } from '../importer.ts';
import { behaviourChangeNote, quote, infoNote } from '../notes.ts';
import { replaceServerAddress, ScriptList, type ScriptDeclaration } from '../table/script-list.ts';
import type { TableService } from '../table/table.ts';
import { splitValues, splitWords } from './shell-words.ts';
import type { Statement } from './statement.ts';
import { createKeepalivedStopCheck } from './stopping-scripts.ts';
import { TrackingReader } from './tracking.ts';
import { readPriority } from './vrrp-instances.ts';

/** Selects the VIP, port or real server for whose events a hook runs. */
type HookFilter = Omit<DeepPartial<HookSpec>, 'script' | 'events'>;

interface CommandOptions {
  /**
   * The user and group that run the script. By default they are the words after the command, or else those of
   * `script_user`.
   */
  readonly account?: readonly string[] | undefined;
  /** The name under which the script is declared. */
  readonly name?: string | undefined;
  /** Changes the words of the command before it is declared. */
  readonly edit?: (command: readonly string[]) => readonly string[];
}

const vrrpHooks = {
  notify_master: ['Master'],
  notify_backup: ['Backup'],
  notify_fault: ['Fault'],
  notify_stop: ['Stop'],
} as const;
/** keepalived never kills a notify script, so hooks get the longest timeout that a director allows. */
const timeoutSeconds = 3600;

/**
 * Converts the keywords of keepalived that run programs into the scripts and hooks of a director, and collects them in
 * `list`.
 */
export class ScriptReader {
  readonly list: ScriptList;
  readonly #defaultAccount: readonly string[];
  /** Returns advice on how to rewrite a script that stops keepalived, or undefined for any other script. */
  readonly #checkForKeepalivedStop: ReturnType<typeof createKeepalivedStopCheck>;

  constructor(root: Statement, { target, files }: Pick<ImportInput, 'target' | 'files'>) {
    this.list = new ScriptList(target);
    this.#checkForKeepalivedStop = createKeepalivedStopCheck(files);
    const userLines = root.readBlocks('global_defs').flatMap((block) => block.readAll('script_user'));
    const users = files.read('/etc/passwd');
    const defaultUser = users.ok && /^keepalived_script:/m.test(users.text) ? 'keepalived_script' : 'root';
    this.#defaultAccount = userLines.at(-1)?.words ?? [defaultUser];
  }

  /**
   * Converts a MISC_CHECK into a script check.
   * @returns the check, why there is none, or undefined if keepalived has none either
   */
  readCheck(checker: Statement, server: IpAddress): DeepPartial<HealthCheckSpec> | string | undefined {
    const [line] = checker.readAll('misc_path');
    if (line === undefined) return checker.skipLikeKeepalived('This MISC_CHECK has no misc_path');
    const account = checker.readAll('user').at(-1)?.words ?? [];
    const declared = this.#declare(line, {
      account,
      edit: (command) => replaceServerAddress(command, server),
    });
    const dynamicWeight = checker.readAll('misc_dynamic').length > 0 || undefined;
    return declared.name === undefined ? declared.why : { script: { name: declared.name, dynamicWeight } };
  }

  /**
   * Reads the quorum and server hooks of a virtual_server.
   * @param service the first service that the block describes, because keepalived runs a script once for a whole group
   */
  readServiceHooks(block: Statement, service: Pick<TableService, 'addresses' | 'ports' | 'isGrouped'>): void {
    const [first] = service.isGrouped === true ? [] : service.ports;
    const filter = {
      vip: service.addresses[0],
      ...(first?.port && { port: first.port, protocol: first.protocol }),
    };
    this.#readHooks(block, { quorum_up: ['QuorumUp'], quorum_down: ['QuorumDown'] }, filter);
    const servers = Map.groupBy(block.readBlocks('real_server'), (line) => line.address(line.words[0]));
    for (const [rip, lines] of servers)
      for (const line of lines) {
        const ripPort = (lines.length > 1 && line.port(line.words[1])) || undefined;
        this.#readHooks(
          line,
          { notify_up: ['ServerUp'], notify_down: ['ServerDown'] },
          { ...filter, rip, ripPort },
        );
      }
  }

  /** Reads the notify scripts and tracking of VRRP instances and sync groups. */
  readVrrp(root: Statement, services: readonly TableService[]): void {
    const served = new Set(services.flatMap(({ addresses }) => addresses));
    const instances = root.readBlocks('vrrp_instance');
    const groups = instances.length === 0 ? [] : root.readBlocks('vrrp_sync_group');
    const tracking = new TrackingReader(root, this.list, (line, block) =>
      this.#declare(line, { account: block.readAll('user').at(-1)?.words ?? [], name: block.words[0] }),
    );
    const membersOf = (group: Statement): readonly Statement[] => {
      const names = group.readEntries('group').flatMap(({ keyword, words }) => [keyword, ...words]);
      return instances.filter(({ words }) => names.includes(words[0] ?? ''));
    };
    for (const block of [...instances, ...groups]) {
      const isInstance = instances.includes(block);
      const group = groups.find((candidate) => membersOf(candidate).includes(block));
      const members = isInstance
        ? [block, ...(group === undefined ? [] : membersOf(group))]
        : membersOf(block);
      const addresses = members
        .flatMap((member) => member.readEntries('virtual_ipaddress', 'virtual_ipaddress_excluded'))
        .flatMap(({ keyword }) => tryParseIpAddress(keyword.replace(/\/.*/, '')) ?? []);
      if (addresses.length === 0) {
        // Directors elect no master without an address.
        const why = `The scripts of ${quote(block.words[0] ?? '')}, which has no address.`;
        for (const line of block.readAll('notify', 'track_script', ...Object.keys(vrrpHooks)))
          line.skipWithNote(why);
        continue;
      }
      // A hook selects its VRRP instance by a VIP. A gateway address of NAT servers cannot select one, so the address
      // of a virtual server is preferred.
      const vip = instances.length > 1 ? (addresses.find((ip) => served.has(ip)) ?? addresses[0]) : undefined;
      this.#readHooks(block, vrrpHooks, { vip });
      const [kind, priority] = isInstance ? ['INSTANCE', readPriority(block)] : ['GROUP', 0];
      const notifyArguments = [kind, block.words[0] ?? '', '$(LVS_STATE)', String(priority)];
      const events = isInstance ? Object.values(vrrpHooks).flat() : (['Master', 'Backup', 'Fault'] as const);
      this.#readHooks(block, { notify: events }, { vip }, notifyArguments);
      tracking.read({ block, members, group, vip });
    }
    tracking.noteUnused();
  }

  #readHooks(
    block: Statement,
    keywords: Readonly<Record<string, readonly HookEvent[]>>,
    filter: HookFilter,
    extraArguments: readonly string[] = [],
  ): void {
    for (const [keyword, events] of Object.entries(keywords)) {
      const [line, ...others] = block.readAll(keyword);
      if (line === undefined) continue;
      for (const other of others)
        other.skipWithNote(`keepalived too runs only the first ${keyword}.`, infoNote);
      const { rip } = filter;
      const edit = (command: readonly string[]) => [
        ...(rip ? replaceServerAddress(command, rip) : command),
        ...extraArguments,
      ];
      const declared = this.#declare(line, { edit });
      if (declared.name === undefined) line.skipWithNote(`${keyword}. ${declared.why}`);
      else this.list.hooks.push({ script: declared.name, events, ...filter, timeoutSeconds });
    }
  }

  /**
   * Declares the script of a line. The first word after the keyword, which may be quoted, is the whole command. Words
   * after it are a user and a group, never arguments.
   */
  #declare(
    line: Statement,
    { account, name, edit = (command) => command }: CommandOptions,
  ): ScriptDeclaration {
    const [text = '', ...after] = splitValues(line) ?? [];
    // A command such as `</dev/tcp/127.0.0.1/80` is a well-known port test, which keepalived leaves to the shell.
    const words = text.startsWith('</dev/') ? ['/bin/bash', '-c', text] : splitWords(text);
    if (words === undefined || words.length === 0)
      return { why: 'Its command is empty, or a quote is not closed.' };
    const explicitAccount = account ?? after;
    const [user = 'root', group] = explicitAccount.length > 0 ? explicitAccount : this.#defaultAccount;
    if (![user, group ?? user].every((word) => /^\w[-\w.]{0,30}\$?$/.test(word)))
      return {
        why: 'keepalived reads the words after the program as a user and a group. Quote the whole command.',
      };
    const rewriteAdvice = this.#checkForKeepalivedStop(
      words,
      line.keyword === 'script' ? 'tracked' : 'other',
    );
    if (rewriteAdvice !== undefined) line.notes.push(behaviourChangeNote(line.at, rewriteAdvice));
    return this.list.declare({ at: line.at, command: edit(words), user, group }, name);
  }
}
