import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { isRecord, LvsError } from '../../base/index.ts';
import type { VipBinding } from '../../link/pure.ts';
import type { Allocations, DrainRecord } from '../../plan/index.ts';
import { ensureDirectory } from '../../restart/index.ts';
import type { Maintenance } from './maintenance.ts';

/**
 * The ledger lists the entries that this director has made on its host. It is written before the kernel is changed.
 * So after a crash an entry may be listed without existing, but never exist without being listed. Changes of drains
 * alone are written shortly after.
 */
export interface Ledger {
  /** Owned services by `formatVirtualServiceKey`, sorted. */
  readonly services: readonly string[];
  readonly vips: readonly VipBinding[];
  readonly drains: readonly DrainRecord[];
  readonly allocations: Allocations;
  /** The values of sysctls before a director wrote them for the first time, for `cleanup`. */
  readonly sysctlsBefore: Readonly<Record<string, string>>;
  /** Whether the director's netfilter chains may exist. */
  readonly hasPacketRules: boolean;
  /** Undefined: no maintenance. */
  readonly maintenance: Maintenance | undefined;
}

export const emptyLedger: Ledger = {
  services: [],
  vips: [],
  drains: [],
  allocations: { addresses: {}, marks: {} },
  sysctlsBefore: {},
  hasPacketRules: false,
  maintenance: undefined,
};

/** Raised when a field changes its meaning. Additions do not raise it: unknown fields are ignored. */
const schemaVersion = 1;
const ledgerFile = 'ledger.json';

export interface LedgerRead {
  readonly ledger: Ledger;
  /**
   * Why the ledger on disk could not be used. The director then recognises its entries by their marks in the kernel.
   */
  readonly damage: string | undefined;
}

/** One write after this time records all drains of a burst. */
const soonMs = 100;
/** Errors of the disk, not of the configuration. */
const diskFailures = new Set(['EROFS', 'ENOSPC', 'EDQUOT', 'EIO']);

/**
 * Whether two ledgers list the same entries. Only changes of these must be on disk before the kernel is changed;
 * drains may differ.
 */
export function isSameProperty(a: Ledger, b: Ledger): boolean {
  const names = Object.keys(b) as (keyof Ledger)[];
  return names.every((name) => name === 'drains' || a[name] === b[name]);
}

/** Returns the old ledger if the new one is equal, so that callers can compare by identity. */
export function sameLedgerOr(before: Ledger, after: Ledger): Ledger {
  const names = Object.keys(after) as (keyof Ledger)[];
  return names.every((name) => before[name] === after[name]) ? before : after;
}

/**
 * Reads and writes the ledger file of a state directory. Only one process may use it, which `acquireDirectorLock`
 * ensures.
 */
export class LedgerStore {
  readonly #directory: string;
  #lastWritten = '';
  /** The ledger that `#lastWritten` was made from. */
  #lastLedger: Ledger | undefined;
  #pending: { readonly ledger: Ledger; readonly onEnd: (error: unknown) => void } | undefined;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> | undefined;
  /**
   * Counts synchronous writes. An asynchronous write that overlaps with one of them is older and must not replace it.
   */
  #writesNow = 0;
  #writes = 0;

  /**
   * A full, broken or read-only disk does not stop a director. It recognises its entries by their marks in the
   * kernel, and reports each failed write.
   * @param directory created if it is missing
   * @throws LvsError LVS_CONFIG_INVALID when the directory cannot be created or written for another reason.
   */
  constructor(directory: string) {
    this.#directory = directory;
    try {
      ensureDirectory(directory);
      writeFileAtomically(join(directory, '.write-test'), '');
      rmSync(join(directory, '.write-test'));
    } catch (error) {
      if (diskFailures.has(errnoOf(error))) return;
      throw new LvsError(
        'LVS_CONFIG_INVALID',
        `The state directory ${directory} cannot be written (${errnoOf(error)}).`,
        {
          cause: error,
          hint: 'Give a writable directory with --state-dir.',
        },
      );
    }
  }

  /**
   * Reads the ledger. A missing file is an empty ledger. A damaged or newer file is renamed and reported, and the
   * director recognises its entries by their marks in the kernel.
   */
  read(): LedgerRead {
    const path = join(this.#directory, ledgerFile);
    if (!existsSync(path)) return { ledger: emptyLedger, damage: undefined };
    try {
      const text = readFileSync(path, 'utf8');
      const ledger = decodeLedger(text);
      this.#lastWritten = text;
      return { ledger, damage: undefined };
    } catch (error) {
      const aside = `${path}.unreadable`;
      const reason = error instanceof Error ? error.message : String(error);
      try {
        renameSync(path, aside);
      } catch (cause) {
        return { ledger: emptyLedger, damage: `${reason} It could not be moved (${errnoOf(cause)}).` };
      }
      return { ledger: emptyLedger, damage: `${reason} It was moved to ${aside}.` };
    }
  }

  /** How many times the file was written. */
  get writes(): number {
    return this.#writes;
  }

  /** Whether the written file was removed. */
  isMissing(): boolean {
    return this.#lastWritten !== '' && !existsSync(join(this.#directory, ledgerFile));
  }

  /** Writes the ledger if it has changed or the file is gone. @throws the file system's error */
  write(ledger: Ledger): void {
    this.#pending = undefined;
    this.#writesNow++;
    if (ledger === this.#lastLedger && !this.isMissing()) return;
    const text = encodeLedger(ledger);
    if (text !== this.#lastWritten || this.isMissing()) {
      writeFileAtomically(join(this.#directory, ledgerFile), text);
      this.#writes++;
      this.#lastWritten = text;
    }
    this.#lastLedger = ledger;
  }

  /**
   * Writes the ledger asynchronously within about 100 ms, so that an edit does not wait for the disk. Only for
   * ledgers in which drains have changed: if a crash loses the write, the drain starts again and the server leaves
   * later than necessary.
   * @param onEnd called with the file system's error, or undefined after success; not called if another write came
   *   first
   */
  writeSoon(ledger: Ledger, onEnd: (error: unknown) => void): void {
    this.#pending = { ledger, onEnd };
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.#writing ??= this.#writePending().finally(() => {
        this.#writing = undefined;
      });
    }, soonMs);
  }

  /** Writes a pending ledger, and resolves when no write is running. */
  async settle(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#writing;
    await this.#writePending();
  }

  async #writePending(): Promise<void> {
    for (let pending = this.#pending; pending !== undefined; pending = this.#pending) {
      this.#pending = undefined;
      const { ledger, onEnd } = pending;
      const writesNow = this.#writesNow;
      const isOvertaken = (): boolean => writesNow !== this.#writesNow;
      try {
        await this.#replace(ledger, isOvertaken);
        if (!isOvertaken()) onEnd(undefined);
      } catch (error) {
        if (!isOvertaken()) onEnd(error);
      }
    }
  }

  /** As `writeFileAtomically`, but asynchronous. It gives up if a synchronous write comes first. */
  async #replace(ledger: Ledger, isOvertaken: () => boolean): Promise<void> {
    const text = encodeLedger(ledger);
    const path = join(this.#directory, ledgerFile);
    if (text === this.#lastWritten && !this.isMissing()) return;
    const temporary = `${path}.soon`;
    await writeSynced(temporary, text);
    if (isOvertaken()) {
      rmSync(temporary, { force: true });
      return;
    }
    renameSync(temporary, path);
    this.#writes++;
    this.#lastWritten = text;
    this.#lastLedger = ledger;
    await syncDirectory(this.#directory);
  }

  remove(): void {
    this.#pending = undefined;
    this.#writesNow++;
    rmSync(join(this.#directory, ledgerFile), { force: true });
    this.#lastWritten = '';
    this.#lastLedger = undefined;
  }
}

/** Reads the ledger without changing anything. A damaged one counts as empty and keeps its name. */
export function readLedgerOnly(directory: string): Ledger {
  try {
    return decodeLedger(readFileSync(join(directory, ledgerFile), 'utf8'));
  } catch {
    return emptyLedger;
  }
}

/** One JSON document: schema version, checksum of the body's text, body. */
export function encodeLedger(ledger: Ledger): string {
  const body = JSON.stringify({ ...ledger, services: ledger.services.toSorted() });
  return `{"schemaVersion":${schemaVersion},"checksum":"${checksum(body)}","body":${body}}\n`;
}

/** @throws LvsError LVS_LEDGER_INVALID */
export function decodeLedger(text: string): Ledger {
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (error) {
    throw new LvsError('LVS_LEDGER_INVALID', 'The ledger is not valid JSON.', { cause: error });
  }
  if (!isRecord(document) || !isRecord(document['body'])) {
    throw new LvsError('LVS_LEDGER_INVALID', 'The ledger has no body.');
  }
  const version = document['schemaVersion'];
  if (version !== schemaVersion) {
    throw new LvsError(
      'LVS_LEDGER_INVALID',
      `The ledger has schema version ${String(version)}, this director reads ${schemaVersion}.`,
    );
  }
  const body = document['body'];
  if (document['checksum'] !== checksum(JSON.stringify(body))) {
    throw new LvsError('LVS_LEDGER_INVALID', 'The ledger does not match its checksum.');
  }
  // The checksum proves that this text is what encodeLedger wrote, so its shape is trusted. Fields that were undefined are
  // absent in JSON.
  return { ...emptyLedger, ...body };
}

/**
 * Replaces a file so that readers see the old or the new content, also after a power failure: write, fsync, rename,
 * fsync the directory.
 */
export function writeFileAtomically(path: string, content: string): void {
  const temporary = `${path}.new`;
  const file = openSync(temporary, 'w', 0o600);
  try {
    // Not writeSync: it may write less than asked, and a full disk would leave half a file in place of the good one.
    writeFileSync(file, content);
    fsyncSync(file);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
  renameSync(temporary, path);
  const directory = openSync(join(path, '..'), 'r');
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}

async function writeSynced(path: string, content: string): Promise<void> {
  const file = await open(path, 'w', 0o600);
  try {
    await file.writeFile(content);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, 'r');
  try {
    await directory.sync();
  } finally {
    await directory.close();
  }
}

function checksum(text: string): string {
  return `sha256:${createHash('sha256').update(text).digest('hex')}`;
}

function errnoOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : String(error);
}
