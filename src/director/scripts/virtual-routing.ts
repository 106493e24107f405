import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { VirtualRoutingSpec } from '#api';
import { isSameList, type IpAddress, type Logger } from '#base';
import { openRoutingWatch, runCommand, startCommand, type ObservedAddress } from '#host-network';
import { loadStoredFile, stored, saveFile, type StoredFormat } from '#runtime';
import type { ScriptOptions } from './hook-runner.ts';
import {
  computeRoutingEntries,
  listIpArguments,
  mapAddressesToDevices,
  type RoutingEntry,
} from './routing-entries.ts';

interface RoutingFileOptions {
  readonly stateDirectory: string;
  readonly logger: Logger;
}

export const routingFile = 'routing.json';

export const routingFormat: StoredFormat<{ readonly entries: readonly RoutingEntry[] }> = {
  version: 1,
  schema: stored.object({ entries: stored.list(stored.text) }),
  fallback: 'Routes and rules that this host should no longer have stay until a reboot.',
};

const pollMs = 100;
/** The pause between repairs doubles while another program keeps undoing them. */
const minPauseMs = 1000;
const maxPauseMs = 30_000;

/** Returns the routes and rules that an earlier process has added. */
export function readSavedRouting(
  { stateDirectory, logger }: RoutingFileOptions,
  renamesUnreadable: boolean,
): readonly RoutingEntry[] {
  return (
    loadStoredFile(join(stateDirectory, routingFile), routingFormat, { logger, renamesUnreadable })
      ?.entries ?? []
  );
}

/**
 * Deletes the routes and rules that an earlier process has added. It is no error if one has already gone with its
 * address or link.
 */
export function removeRouting(options: RoutingFileOptions): void {
  const entries = readSavedRouting(options, true);
  for (const entry of entries.toReversed()) runCommand('ip', listIpArguments('del', entry));
  if (entries.length > 0) rmSync(join(options.stateDirectory, routingFile), { force: true });
}

/**
 * Maintains the routes and rules that belong to the VIPs that this host holds. It polls the kernel on its own timer,
 * beside the reconcile loop.
 */
export class VirtualRouting {
  readonly #specs: readonly VirtualRoutingSpec[];
  readonly #options: ScriptOptions & RoutingFileOptions;
  readonly #onChange: () => void;
  readonly #watch = openRoutingWatch();
  #addresses: readonly ObservedAddress[] = [];
  /**
   * The interface of each address. It is read before the first reconcile, because that may remove an address from its
   * link.
   */
  #devices: ReadonlyMap<IpAddress, string> = mapAddressesToDevices(this.#watch.readAddresses(), new Map());
  #desired: readonly RoutingEntry[] = [];
  #applied: readonly RoutingEntry[];
  #failures: ReadonlyMap<RoutingEntry, string> = new Map();
  #applying: Promise<void> | undefined;
  #mayHaveDrifted = true;
  #appliedAtMs = Number.NEGATIVE_INFINITY;
  #pauseMs = minPauseMs;
  #cancelPoll = (): void => {};
  /** The entries whose removal has failed. */
  #unremovedEntries: readonly RoutingEntry[] = [];

  /**
   * @param onChange called when routes or rules have been added or removed for a change of the addresses, or `failures`
   * has changed
   */
  constructor(
    specs: readonly VirtualRoutingSpec[],
    options: ScriptOptions & RoutingFileOptions,
    onChange: () => void,
  ) {
    this.#specs = specs;
    this.#options = options;
    this.#onChange = onChange;
    this.#applied = readSavedRouting(options, true);
  }

  /** A sentence for each entry that could not be added or removed. */
  get failures(): readonly string[] {
    return [...this.#failures.values()];
  }

  start(): void {
    this.#cancelPoll = this.#options.timers.after(pollMs, () => this.start());
    this.reconcile();
  }

  /**
   * Starts to apply the entries, if they have changed or a check is due.
   * @returns whether the entries for the present addresses have been applied
   */
  reconcile(): boolean {
    this.#observe();
    const isSettled = isSameList(this.#desired, this.#applied);
    const idleMs = this.#options.clock.monotonicMs() - this.#appliedAtMs;
    const isDue = this.#mayHaveDrifted ? idleMs >= this.#pauseMs : idleMs >= maxPauseMs;
    if (!isSettled || isDue)
      this.#applying ??= this.#apply(this.#desired, isSettled)
        .catch((error: unknown) => this.#options.logger.warn('ip could not be started', { error }))
        .finally(() => (this.#applying = undefined));
    return isSettled;
  }

  /** Stops polling. The routes and rules stay in the kernel, as the VIPs do. */
  async close(): Promise<void> {
    this.#cancelPoll();
    await this.#applying;
    this.#watch.close();
  }

  #observe(): void {
    try {
      const addresses = this.#watch.readAddresses();
      if (this.#watch.pollRouteChanges()) this.#mayHaveDrifted = true;
      if (addresses === this.#addresses) return;
      // IPv4 routes leave with their address or link, and without an event of their own.
      this.#mayHaveDrifted = true;
      this.#addresses = addresses;
      this.#devices = mapAddressesToDevices(addresses, this.#devices);
      this.#desired = computeRoutingEntries(this.#specs, this.#devices, addresses);
    } catch (error) {
      // The reconcile loop reads them too, and reports an error that lasts.
      this.#options.logger.debug('the addresses of this host could not be read', { error });
    }
  }

  async #apply(desired: readonly RoutingEntry[], isRepair: boolean): Promise<void> {
    const { clock, logger } = this.#options;
    this.#mayHaveDrifted = false;
    const hadUnremovedEntries = this.#unremovedEntries.length > 0;
    const failures = await removeEntries(
      [...this.#unremovedEntries, ...this.#applied].filter((entry) => !desired.includes(entry)),
    );
    this.#unremovedEntries = [...failures.keys()];
    if (!isRepair || hadUnremovedEntries) this.#save([...this.#unremovedEntries, ...desired]);
    this.#mayHaveDrifted ||= failures.size > 0;
    const added: RoutingEntry[] = [];
    for (const entry of desired) {
      const { status, stderr } = await startCommand('ip', listIpArguments('add', entry));
      const [cause] = status === undefined ? ['ip is not installed'] : stderr.split(/\.?\n/);
      if (status === 0) added.push(entry);
      else if (!stderr.includes('File exists')) failures.set(entry, `"${entry}" cannot be added (${cause}).`);
    }
    const hasRestored = isRepair && added.length > 0;
    if (hasRestored) logger.warn('missing routes or rules were restored', { entries: added.join(', ') });
    for (const [entry, message] of failures)
      if (!this.#failures.has(entry)) logger.warn(message, { reason: 'RouteFailed' });
    const hasChanged = !isRepair || !isSameList(this.failures, [...failures.values()]);
    this.#pauseMs = hasRestored ? Math.min(2 * this.#pauseMs, maxPauseMs) : minPauseMs;
    [this.#applied, this.#failures, this.#appliedAtMs] = [desired, failures, clock.monotonicMs()];
    if (hasChanged) this.#onChange();
  }

  #save(entries: readonly RoutingEntry[]): void {
    const text = JSON.stringify({ schemaVersion: routingFormat.version, entries });
    saveFile(join(this.#options.stateDirectory, routingFile), text, { sync: false });
  }
}

/**
 * Deletes routes and rules. An error other than those matched below means that the entry has gone, or never was valid.
 * @returns a sentence for each entry that may still exist
 */
async function removeEntries(entries: readonly RoutingEntry[]): Promise<Map<RoutingEntry, string>> {
  const failures = new Map<RoutingEntry, string>();
  for (const entry of entries.toReversed()) {
    const { stderr } = await startCommand('ip', listIpArguments('del', entry));
    const cause = /Operation not permitted|Permission denied|No buffer space|Cannot allocate memory/.exec(
      stderr,
    )?.[0];
    if (cause !== undefined) failures.set(entry, `"${entry}" cannot be removed (${cause}).`);
  }
  return failures;
}
