import {
  LvsError,
  isLvsError,
  evaluateRemoval,
  listEdits,
  type Clock,
  type HeldRemoval,
  type Logger,
  type RemovalLimits,
  type Timers,
} from '#base';
import { ProblemList, type ManifestReport } from './problem-list.ts';
import { keepLastGood, keepRejected } from './last-good.ts';
import type { ManifestFolder } from './manifest-folder.ts';
import type { ManifestObject, ManifestReading } from './reading.ts';

/** Objects, keyed by `formatObjectRef`. */
type Objects = ReadonlyMap<string, ManifestObject>;

export interface FolderSourceOptions {
  readonly folder: ManifestFolder;
  /** The objects that an earlier process has accepted. */
  readonly lastGood: { load(): { readonly objects: Objects }; listNames(): ReadonlySet<string> | Objects };
  /**
   * How many objects may vanish at once before their removal is held, which means postponed until a second read
   * confirms it.
   * @default the limits in `base/mass-removal.ts`
   */
  readonly removalLimits?: RemovalLimits;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly logger: Logger;
}

/** The objects in effect after the folder has been read. */
export interface FolderState extends ManifestReport {
  readonly objects: Objects;
  /** Objects that are present in a file but invalid. */
  readonly brokenObjects: ManifestReading['brokenObjects'];
  /**
   * The invalid routes, Ingresses and BackendTLSPolicies as they were written. The L7 switch makes their requests fail.
   */
  readonly standInSources: ManifestReading['standInSources'];
  /** Why the folder itself cannot be read. */
  readonly error: LvsError | undefined;
  /** The number of missing objects that are kept until a second read confirms their removal. */
  readonly heldRemovals: number;
  /** Whether each object of the folder is known, at least in its last good version. */
  readonly isComplete: boolean;
}

/** A timer may fire this much early. */
const timerSlackMs = 5;
/** While the folder cannot be read, a removal that awaits confirmation is checked again this often. */
const recheckMs = 1000;

/**
 * Watches a folder of manifests for a director or an L7 switch. An object that becomes unreadable keeps its last good
 * version. If a read lacks most of the known objects, none is removed until a second read confirms it.
 */
export class FolderSource {
  readonly #options: FolderSourceOptions;
  readonly #onReading: (state: FolderState) => void;
  #state: FolderState | undefined;
  #heldRemoval: HeldRemoval | undefined;
  #lastReading: ManifestReading | LvsError | undefined;
  #onChange: (() => void) | undefined;
  #cancelRecheck = (): void => {};

  /** @param onReading gets each new state */
  constructor(options: FolderSourceOptions, onReading: (state: FolderState) => void) {
    this.#options = options;
    this.#onReading = onReading;
  }

  /** Reads the folder after every change, and calls back if that gave a new state. */
  watch(onChange: () => void): void {
    this.#onChange = onChange;
    const { folder } = this.#options;
    folder.watch(() => {
      // Only a read of the whole folder can confirm a held removal.
      if (
        this.#applyReading(
          () => (this.#heldRemoval === undefined ? folder.readChanged() : folder.read()),
          true,
        )
      )
        onChange();
    });
  }

  /** Reads the whole folder now. */
  refresh(): void {
    this.#applyReading(() => this.#options.folder.read());
  }

  close(): void {
    this.#onChange = undefined;
    this.#cancelRecheck();
    this.#options.folder.close();
  }

  /**
   * @param isAfterEvent whether the read follows a watch event, in which case an unchanged result produces no new state
   * @returns whether there is a new state
   */
  #applyReading(read: () => ManifestReading, isAfterEvent = false): boolean {
    const requestedMs = this.#options.clock.monotonicMs();
    const result = tryReading(read);
    if (isAfterEvent && result === this.#lastReading) return false;
    this.#lastReading = result;
    const [reading, error] = result instanceof LvsError ? [undefined, result] : [result, undefined];
    const previousState = this.#state;
    const previousObjects = previousState?.objects ?? this.#loadLastGood(reading);
    const objects =
      reading === undefined
        ? previousObjects
        : this.#holdMassRemoval(previousObjects, keepLastGood(previousObjects, reading), requestedMs);
    // `notices` are the warnings and notes, and `omittedCounts` counts the problems that are not listed.
    const { problems, notices, omittedCounts, configurations } = reading ?? new ProblemList().finish();
    this.#state = {
      objects,
      brokenObjects: reading?.brokenObjects ?? previousState?.brokenObjects ?? new Map(),
      standInSources:
        reading === undefined
          ? (previousState?.standInSources ?? [])
          : keepRejected(previousState?.standInSources ?? [], reading),
      problems,
      notices,
      omittedCounts,
      configurations,
      error,
      heldRemovals: this.#heldRemoval?.keys.size ?? 0,
      isComplete: (previousState?.isComplete ?? previousObjects.size > 0) || reading?.isComplete === true,
    };
    this.#onReading(this.#state);
    this.#scheduleRecheck();
    return true;
  }

  /** Loads the last good objects only if the first read needs them, because parsing thousands takes seconds. */
  #loadLastGood(reading: ManifestReading | undefined): Objects {
    const { lastGood, clock, removalLimits } = this.#options;
    if (reading?.isComplete === true) {
      const nowMs = clock.monotonicMs();
      const comparison = compareNames(lastGood.listNames(), reading.objects);
      if (
        evaluateRemoval({ ...comparison, requestedMs: nowMs, nowMs }, undefined, removalLimits) === undefined
      )
        return new Map();
    }
    return lastGood.load().objects;
  }

  /**
   * Postpones a mass removal until a second read confirms it.
   * @returns the objects that were read, and also the missing ones while their removal is held
   */
  #holdMassRemoval(previousObjects: Objects, readObjects: Objects, requestedMs: number): Objects {
    const { clock, logger, removalLimits } = this.#options;
    const previousHeld = this.#heldRemoval;
    if (
      previousHeld === undefined &&
      listEdits(previousObjects, readObjects).every(({ newValue }) => newValue !== undefined)
    )
      return readObjects;
    const comparison = compareNames(previousObjects, readObjects);
    const held = evaluateRemoval(
      { ...comparison, requestedMs, nowMs: clock.monotonicMs() },
      previousHeld,
      removalLimits,
    );
    const { removed, knownCount } = comparison;
    this.#heldRemoval = held && { ...held, keys: removed };
    if (held === undefined) {
      if (previousHeld !== undefined)
        logger.info('a second reading decided which objects are removed', { removed: removed.size });
      return readObjects;
    }
    // A read that lacks a different set of objects restarts the wait.
    if (held !== previousHeld)
      logger.warn('most objects are missing from the folder; they stay until a second reading agrees', {
        known: knownCount,
        missing: removed.size,
      });
    return new Map([...readObjects, ...[...previousObjects].filter(([name]) => removed.has(name))]);
  }

  #scheduleRecheck(): void {
    this.#cancelRecheck();
    const { clock, timers } = this.#options;
    if (this.#heldRemoval === undefined || this.#onChange === undefined) return;
    const waitMs = this.#heldRemoval.confirmableMs - clock.monotonicMs() + timerSlackMs;
    this.#cancelRecheck = timers.after(Math.max(waitMs, recheckMs), () => {
      this.refresh();
      this.#onChange?.();
    });
  }
}

function tryReading(read: () => ManifestReading): ManifestReading | LvsError {
  try {
    return read();
  } catch (error) {
    if (isLvsError(error, 'LVS_MANIFEST_FOLDER')) return error;
    throw error;
  }
}

function compareNames(
  knownNames: ReadonlySet<string> | Objects,
  listedObjects: Objects,
): { removed: Set<string>; knownCount: number; listedCount: number } {
  const removed = new Set<string>();
  knownNames.forEach((_: unknown, name: string) => {
    if (!listedObjects.has(name)) removed.add(name);
  });
  return { removed, knownCount: knownNames.size, listedCount: listedObjects.size };
}
