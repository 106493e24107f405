import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { orUndefined, type Logger } from '#base';
import { loadStoredFile, readText, stored, saveFile, type StoredFormat } from '#runtime';

/**
 * The events that hooks have handled, and the results of tracked scripts. They are saved so that a restart of the
 * director repeats no hook and loses no result.
 */
export interface ScriptMemory {
  /** By VRRP instance: its last event, and the scripts that have handled it with success. */
  readonly instances: Readonly<Record<string, { readonly event: string; readonly done: readonly string[] }>>;
  /** By tracked script: how it has failed, or null if it passes. */
  readonly results: Readonly<Record<string, string | null>>;
}

interface StoredMemory extends ScriptMemory {
  readonly bootId: string;
  /** The director that has written it. */
  readonly pid: number;
}

export const scriptMemoryFile = 'scripts.json';

const { object, map, list, either, text, number } = stored;

export const scriptMemoryFormat: StoredFormat<StoredMemory> = {
  version: 1,
  schema: object({
    bootId: text,
    pid: number,
    instances: map(object({ event: text, done: list(text) })),
    results: map(either(text, stored.null)),
  }),
  fallback: 'The hooks of the present VRRP state run again.',
};

/** Reads and writes the `ScriptMemory`. The file is not synced to disk, because it has no value after a reboot. */
export class ScriptMemoryFile {
  readonly #path: string;
  readonly #logger: Logger;
  readonly #bootId = readText('/proc/sys/kernel/random/boot_id')?.trim() ?? '';
  #written = '';

  constructor(stateDirectory: string, logger: Logger) {
    this.#path = join(stateDirectory, scriptMemoryFile);
    this.#logger = logger;
  }

  /** @returns undefined unless it was written since the last boot */
  read(): StoredMemory | undefined {
    const memory = loadStoredFile(this.#path, scriptMemoryFormat, {
      logger: this.#logger,
      renamesUnreadable: true,
    });
    return memory?.bootId === this.#bootId ? memory : undefined;
  }

  write(memory: ScriptMemory, pid: number): void {
    const content = JSON.stringify({
      schemaVersion: scriptMemoryFormat.version,
      bootId: this.#bootId,
      pid,
      ...memory,
    });
    if (content === this.#written) return;
    this.#written = content;
    // After a restart, a stale file would skip hooks, while a missing one only repeats them.
    if (!saveFile(this.#path, content, { sync: false })) orUndefined(() => rmSync(this.#path));
  }

  remove(): void {
    saveFile(this.#path, undefined);
  }
}
