import type { TrackedScriptSpec } from '#api';
import type { IpAddress } from '#base';
import type { DeepPartial } from '../importer.ts';
import { behaviourChangeNote, infoNote } from '../notes.ts';
import type { ScriptDeclaration, ScriptList } from '../table/script-list.ts';
import { integerIgnoringSuffix, seconds, text, type ValueReader, type Statement } from './statement.ts';
import { readPriority } from './vrrp-instances.ts';

type ImportedTrackedScript = DeepPartial<TrackedScriptSpec>;

/** A vrrp_instance or vrrp_sync_group that tracks scripts, processes or interfaces. */
export interface Tracker {
  readonly block: Statement;
  /** The instances that share their master with this block. An instance is one of its own members. */
  readonly members: readonly Statement[];
  /** The sync group of an instance. */
  readonly group: Statement | undefined;
  /** The VIP by which a director's tracked script selects this instance. Undefined if there is only one instance. */
  readonly vip: IpAddress | undefined;
}

const maxThreshold = 100;
const maxWeight = 253;

const readThreshold: ValueReader<number> = (words, line) => {
  const count = integerIgnoringSuffix(1)(words, line);
  if (count === undefined || count <= maxThreshold) return count;
  line.notes.push(
    behaviourChangeNote(line.at, `${line.keyword} is ${maxThreshold} instead of ${count}, its maximum.`),
  );
  return maxThreshold;
};

/**
 * Converts what VRRP instances track into the tracked scripts of a director. A tracked process or interface becomes a
 * small command that tests it.
 */
export class TrackingReader {
  readonly #scripts: ScriptList;
  readonly #declare: (line: Statement, block: Statement) => ScriptDeclaration;
  readonly #definitions: readonly Statement[];
  readonly #used = new Set<Statement>();

  /** @param declare declares the command of a `vrrp_script` */
  constructor(
    root: Statement,
    list: ScriptList,
    declare: (line: Statement, block: Statement) => ScriptDeclaration,
  ) {
    this.#scripts = list;
    this.#declare = declare;
    this.#definitions = root.readBlocks('vrrp_script', 'vrrp_track_process');
  }

  read(tracker: Tracker): void {
    for (const [keyword, kind] of [
      ['track_script', 'vrrp_script'],
      ['track_process', 'vrrp_track_process'],
    ] as const)
      for (const entry of tracker.block.readEntries(keyword)) {
        const block = this.#definitions.find(
          (definition) => definition.keyword === kind && definition.words[0] === entry.keyword,
        );
        if (block === undefined) entry.skipLikeKeepalived(`No ${kind} has this name`);
        else this.#readTrackedDefinition(entry, block, tracker);
      }
    for (const entry of tracker.block.readEntries('track_interface')) this.#readInterface(entry, tracker);
  }

  noteUnused(): void {
    for (const block of this.#definitions)
      if (!this.#used.has(block)) block.skipLikeKeepalived(`No vrrp_instance tracks this ${block.keyword}`);
  }

  #readTrackedDefinition(entry: Statement, block: Statement, tracker: Tracker): void {
    const weighting = readWeight([...(block.readAll('weight').at(-1)?.words ?? [])], entry.words);
    if (weighting.weight !== 0 && (isAddressOwner(tracker) || ignoresWeights(tracker)))
      return entry.skipLikeKeepalived('This has a weight, in a sync group or with priority 255');
    this.#used.add(block);
    const test = block.keyword === 'vrrp_script' ? this.#readScript(block) : this.#readProcess(block);
    if (test !== undefined) this.#scripts.tracked.push({ ...test, vip: tracker.vip, ...weighting });
  }

  #readScript(block: Statement): ImportedTrackedScript | undefined {
    const [line] = block.readAll('script');
    if (line === undefined) return block.skipLikeKeepalived('This vrrp_script has no script');
    const declared = this.#declare(line, block);
    if (declared.name === undefined) return block.skipWithNote(`vrrp_script. ${declared.why}`);
    const interval = toWholeSeconds(block.readValue('interval', seconds));
    return {
      script: declared.name,
      initiallyFailed: block.readAll('init_fail').length > 0 || undefined,
      intervalSeconds: interval,
      timeoutSeconds: toWholeSeconds(block.readValue('timeout', seconds)) ?? interval ?? 1,
      successThreshold: block.readValue('rise', readThreshold),
      failureThreshold: block.readValue('fall', readThreshold),
    };
  }

  #readProcess(block: Statement): ImportedTrackedScript | undefined {
    const [name = '', ...extraWords] = block.readAll('process').at(-1)?.words ?? block.words;
    const conditions = block.readAll('quorum', 'quorum_max', 'full_command', 'param_match');
    const isPlain = conditions.every(({ keyword, words }) => keyword === 'quorum' && words[0] === '1');
    const declared: ScriptDeclaration =
      isPlain && extraWords.length === 0 && /^\w[-\w]{0,14}$/.test(name)
        ? this.#scripts.declare({ at: block.at, command: ['pgrep', '-x', name], user: 'nobody' }, name)
        : { why: 'Only a plain name is imported. Write a script, and list it in trackedScripts.' };
    if (declared.name === undefined) return block.skipWithNote(`vrrp_track_process. ${declared.why}`);
    const thresholdOf = (keyword: string): number | undefined => {
      const delay = toWholeSeconds(block.readValue(['delay', keyword], seconds));
      return delay && Math.min(delay + 1, maxThreshold);
    };
    return {
      script: declared.name,
      successThreshold: thresholdOf('fork_delay'),
      failureThreshold: thresholdOf('terminate_delay'),
    };
  }

  #readInterface(entry: Statement, tracker: Tracker): void {
    const { at, keyword: device, words } = entry;
    const { weight, reverse } = readWeight([], words);
    if (weight !== 0 && isAddressOwner(tracker))
      return entry.skipLikeKeepalived('This has a weight, with priority 255');
    if (!reverse && tracker.members.some((member) => listDevices(member).includes(device)))
      return entry.skipWithNote('Directors watch the links that have VIPs or gateway addresses.', infoNote);
    const command = ['grep', '-qx', '1', `/sys/class/net/${device}/carrier`];
    const declared = this.#scripts.declare({ at, command, user: 'nobody' }, `link-${device}`);
    if (declared.name === undefined) return entry.skipWithNote(`track_interface. ${declared.why}`);
    this.#scripts.tracked.push({
      script: declared.name,
      vip: tracker.vip,
      weight: ignoresWeights(tracker) ? 0 : weight,
      reverse,
    });
  }
}

function toWholeSeconds(value: number | undefined): number | undefined {
  return value && Math.min(Math.ceil(value), 3600);
}

/**
 * Reads the weight of a tracked script, process or interface, and converts keepalived's `reverse`. In keepalived,
 * `reverse` flips the sign of a weight, but the weight still applies on the same result. Only with weight 0 does
 * `reverse` invert the result.
 * @param defined the words after `weight` in the definition
 * @param listed the words after the name where it is tracked, which take precedence
 */
function readWeight(
  defined: readonly string[],
  listed: readonly string[],
): { readonly weight: number; readonly reverse: true | undefined } {
  const [weightText = '0'] = [
    listed[0] === 'weight' ? listed[1] : undefined,
    /^[-+]?\d+/.exec(defined[0] ?? '')?.[0],
  ].filter(
    (word) => word !== undefined && /^[-+]?\d+$/.test(word) && Math.abs(Number(word)) <= maxWeight + 1,
  );
  const weight = Math.max(-maxWeight, Math.min(maxWeight, Number(weightText))) || 0;
  const isReverse = [...defined, ...listed].findLast((word) => word.endsWith('reverse')) === 'reverse';
  return isReverse ? { weight: -weight || 0, reverse: true } : { weight, reverse: undefined };
}

/** Priority 255 marks the address owner of VRRP, whose priority no weight changes. */
function isAddressOwner({ members }: Tracker): boolean {
  return members.some((instance) => readPriority(instance) === 255);
}

/**
 * Whether the instance is in a sync group without `sync_group_tracking_weight`. Its members ignore their own weights,
 * which could give them different masters.
 */
function ignoresWeights({ group }: Tracker): boolean {
  return group?.readAll('sync_group_tracking_weight', 'global_tracking').length === 0;
}

function listDevices(instance: Statement): readonly (string | undefined)[] {
  const devices = instance
    .readEntries('virtual_ipaddress', 'virtual_ipaddress_excluded')
    .map(({ words }) => words.find((_word, index) => words[index - 1] === 'dev'));
  return [instance.readValue('interface', text), ...devices];
}
