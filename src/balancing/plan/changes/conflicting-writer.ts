import type { Change } from '../types.ts';
import { formatRealServerKey, formatVirtualServiceKey } from '#ipvs/pure';

/**
 * The repairs of the last few minutes, used to detect a conflicting writer: another program that changes this
 * director's entries. Three repairs of one entry within a minute suggest such a program, and two programs that keep
 * rewriting an entry cost CPU and connections. Further repairs of that entry (a service, a real server, a VIP or a
 * sysctl) therefore back off exponentially. All other entries are repaired at once.
 */
export interface RepairLog {
  /**
   * When the first history in `entries` expires. Until then a reconcile need not visit the histories. That saves time
   * after a flush of the IPVS table, when every entry of the table has one.
   */
  readonly firstExpiryMs: number;
  /** The keys name the repaired entries, as `entryOfChange` and `repairSubjects` do. */
  readonly entries: ReadonlyMap<string, RepairHistory>;
  /** The entries that another program keeps changing, sorted. */
  readonly contested: readonly string[];
}

interface RepairHistory {
  /** Wall-clock times of the repairs within the window, oldest first. */
  readonly repairsMs: readonly number[];
  /** 0 while no conflict is suspected; doubles with every further repair. */
  readonly backoffMs: number;
  /** The earliest time of the next repair. */
  readonly notBeforeMs: number;
}

export const noRepairs: RepairLog = { entries: new Map(), contested: [], firstExpiryMs: Infinity };

/** An entry with this many repairs within the window is contested. */
const contestedRepairCount = 3;
const windowMs = 60_000;
const firstBackoffMs = 1000;
const maxBackoffMs = 60_000;
/** An entry that needed no repair for this long is not contested any more. */
const quietMs = 2 * maxBackoffMs;

/**
 * Records the repairs of one reconcile (see `isRepair`), and forgets entries that have needed none for a while.
 * @param repaired the repaired entries, without duplicates
 */
export function recordRepairs(state: RepairLog, repaired: readonly string[], nowMs: number): RepairLog {
  if (repaired.length === 0 && nowMs < state.firstExpiryMs) return state;
  let firstExpiryMs = repaired.length === 0 ? Infinity : nowMs + quietMs;
  const entries = new Map<string, RepairHistory>();
  for (const [key, history] of state.entries) {
    const last = history.repairsMs.at(-1);
    if (last === undefined || nowMs - last >= quietMs) continue;
    entries.set(key, history);
    firstExpiryMs = Math.min(firstExpiryMs, last + quietMs);
  }
  for (const key of repaired) entries.set(key, afterRepair(key, entries.get(key), nowMs));
  const contested = [...entries].flatMap(([key, { backoffMs }]) => (backoffMs > 0 ? [key] : [])).toSorted();
  return { entries, contested, firstExpiryMs };
}

function afterRepair(key: string, history: RepairHistory | undefined, nowMs: number): RepairHistory {
  const recent = (history?.repairsMs ?? []).filter((repairMs) => nowMs - repairMs < windowMs);
  const repairsMs = [...recent, nowMs].slice(-contestedRepairCount);
  const previousBackoffMs = history?.backoffMs ?? 0;
  // The back-off makes repairs rare, so a contested entry stays contested until `quietMs` has passed without a repair.
  if (previousBackoffMs === 0 && repairsMs.length < contestedRepairCount)
    return { repairsMs, backoffMs: 0, notBeforeMs: nowMs };
  // The back-off of the iptables rules never grows: without them, the host's own ports are open on a VIP, and a
  // firewall locks the clients out.
  const backoffMs =
    previousBackoffMs === 0 || key === packetRulesEntry
      ? firstBackoffMs
      : Math.min(previousBackoffMs * 2, maxBackoffMs);
  return { repairsMs, backoffMs, notBeforeMs: nowMs + backoffMs };
}

/** Whether the repair of an entry has to wait. */
export function isBackedOff(state: RepairLog, entry: string, nowMs: number): boolean {
  const history = state.entries.get(entry);
  return history !== undefined && nowMs < history.notBeforeMs;
}

/**
 * Removes the repairs that are backing off from the changes of a reconcile. Changes requested by users never wait.
 * @returns the remaining changes, and in `wakeAtMs` the time when the first withheld repair is due
 */
export function withholdRepairs(
  changes: readonly Change[],
  state: RepairLog,
  nowMs: number,
): {
  readonly changes: readonly Change[];
  readonly withheld: readonly string[];
  readonly wakeAtMs: number | undefined;
} {
  if (state.contested.length === 0) return { changes, withheld: [], wakeAtMs: undefined };
  const withheld: string[] = [];
  let wakeAtMs: number | undefined;
  const rest = changes.filter((change) => {
    const entry = isRepair(change) ? entryOfChange(change) : undefined;
    if (entry === undefined || !isBackedOff(state, entry, nowMs)) return true;
    withheld.push(entry);
    const dueMs = state.entries.get(entry)?.notBeforeMs ?? nowMs;
    wakeAtMs = wakeAtMs === undefined ? dueMs : Math.min(wakeAtMs, dueMs);
    return false;
  });
  return { changes: rest, withheld, wakeAtMs };
}

/** Whether a change undoes what another program did. */
export function isRepair(change: Change): boolean {
  switch (change.type) {
    case 'ipvs':
      return change.reason === 'Drift';
    case 'setSysctl':
    case 'setPacketRules':
    case 'bindVip':
      return change.isRepair;
    case 'releaseVip':
      // Releasing a VIP is never a repair: we release only our own addresses, and afterwards they are no longer ours.
      return false;
  }
}

/** The entry that a change is about, as a key for `recordRepairs`. */
export function entryOfChange(change: Change): string {
  switch (change.type) {
    case 'ipvs': {
      const { operation } = change;
      const service = formatVirtualServiceKey(operation.service);
      return 'realServer' in operation ? `${service} ${formatRealServerKey(operation.realServer)}` : service;
    }
    case 'setSysctl':
      return `sysctl ${change.path.replaceAll('/', '.')}`;
    case 'setPacketRules':
      return packetRulesEntry;
    case 'bindVip':
    case 'releaseVip':
      return `VIP ${change.binding.vip} on ${change.binding.device}`;
  }
}

const maxNamedEntries = 4;
const packetRulesEntry = 'The set of iptables rules';

/** The names of the entries that the director repairs without a `Change`. Their repairs back off in the same way. */
export const repairSubjects = {
  routing: 'The set of routes and policy rules',
  sharedVips: 'The set of shared VIPs',
  syncDaemons: 'The pair of sync daemons',
} as const;

/** Whether the entry consists of routes or addresses, which a network manager may remove. */
function isNetworkManagerEntry(entry: string): boolean {
  return entry === repairSubjects.routing || entry === repairSubjects.sharedVips;
}

/** What the director can see of other programs on the host, to guess which of them changes its entries. */
export interface WriterHints {
  /** Interface names. */
  readonly interfaces: readonly string[];
  /** Names of running programs. */
  readonly processes: readonly string[];
}

/** Names the program that probably changes the entries, and the remedy; undefined if the hints point to none. */
export function describeLikelyWriter({ interfaces, processes }: WriterHints): string | undefined {
  const suspects: readonly (readonly [isPresent: boolean, writer: string])[] = [
    [
      interfaces.includes('kube-ipvs0'),
      'kube-proxy in ipvs mode (interface kube-ipvs0); run it in nftables or iptables mode on directors, or list the pools in its ipvs.excludeCIDRs',
    ],
    [
      interfaces.includes('kube-dummy-if'),
      'kube-router (interface kube-dummy-if); switch off its service proxy on directors',
    ],
    [
      processes.includes('keepalived'),
      'keepalived; remove its virtual_server blocks or stop it on directors',
    ],
  ];
  return suspects.find(([isPresent]) => isPresent)?.[1];
}

/**
 * Returns the status message that names the contested entries and their likely writer; undefined while no entry is
 * contested.
 */
export function describeConflictingWriter(
  contested: readonly string[],
  hints: WriterHints,
): string | undefined {
  const [first] = contested;
  if (first === undefined) return undefined;
  const named = contested.slice(0, maxNamedEntries).join(', ');
  const more = contested.length > maxNamedEntries ? ` and ${contested.length - maxNamedEntries} more` : '';
  const writer = contested.every(isNetworkManagerEntry)
    ? 'a network manager; "lvs-operator doctor" names its settings'
    : (describeLikelyWriter(hints) ??
      `another program on this host; find out ${describeWhatToLookFor(first)}`);
  return (
    `${named}${more} ${contested.length === 1 ? 'is' : 'are'} changed repeatedly, probably by ${writer}.` +
    (contested.every((entry) => entry === packetRulesEntry) ? '' : ' Repairs wait up to a minute.')
  );
}

function describeWhatToLookFor(entry: string): string {
  if (entry === packetRulesEntry)
    return 'which program writes the firewall (iptables -S shows chains by their names)';
  if (entry.startsWith('sysctl ')) return 'which program writes that setting';
  if (entry.startsWith('VIP ')) return 'which program manages addresses';
  return 'which program runs ipvsadm or speaks to IPVS';
}
