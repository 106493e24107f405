import type { Resource } from '#api';
import type { Logger, Timers } from '#base';
import { readSavedObjects, takeParseCacheEntry, writeNetworksAsText, type ManifestObject } from '#manifests';
import { loadStoredFile, stored, saveFile, type StoredFormat } from '#runtime';
import { maxItemsToSaveImmediately, saveDelayMs } from './haproxy/files.ts';

type Objects = ReadonlyMap<string, ManifestObject>;

export const savedRoutesFormat: StoredFormat<readonly { readonly file: string; readonly value: unknown }[]> =
  {
    version: 1,
    earlierVersions: [undefined],
    schema: stored.list(stored.object({ file: stored.text, value: stored.anything })),
    // The effect of an unreadable file, for the warning in the log.
    fallback: 'The L7 switch uses only the objects that it can read now.',
  };

/** The last good objects of an L7 switch that runs from files. */
export class SavedRoutes {
  readonly #file: string;
  readonly #timers: Timers;
  readonly #texts = new WeakMap<Resource, string>();
  /**
   * The objects that the previous process saved, kept until the first save. Empty if the file is missing or damaged.
   */
  #loaded: Objects;
  #savedText = '';
  #unsaved: Objects | undefined;
  #cancelSave: (() => void) | undefined;

  constructor(file: string, { logger, timers }: { readonly logger: Logger; readonly timers: Timers }) {
    this.#timers = timers;
    this.#file = file;
    const options = { logger, renamesUnreadable: true };
    const saved = loadStoredFile(file, savedRoutesFormat, options) ?? [];
    this.#loaded = readSavedObjects(
      file,
      saved.map(({ file: source, value }) => ({ file: source, resource: value })),
      options,
    );
  }

  load(): { readonly objects: Objects } {
    return { objects: this.#loaded };
  }

  /**
   * Returns the same objects as `load`. A caller uses their keys to find out which objects have gone from the
   * manifests.
   */
  listNames(): Objects {
    return this.#loaded;
  }

  /**
   * Saves the objects. Large sets are saved after a delay, so that applying their change does not wait for the disk.
   */
  save(objects: Objects): void {
    this.#loaded = new Map();
    this.#unsaved = objects;
    if (objects.size <= maxItemsToSaveImmediately) this.flush();
    else this.#cancelSave ??= this.#timers.after(saveDelayMs, () => this.flush());
  }

  flush(): void {
    const objects = this.#unsaved;
    this.#cancelSave?.();
    this.#unsaved = this.#cancelSave = undefined;
    if (objects === undefined) return;
    const text = `[${[...objects.values()].map((object) => this.#format(object)).join(',\n')}]\n`;
    if (text !== this.#savedText) saveFile(this.#file, text);
    this.#savedText = text;
  }

  /**
   * Stores an object as it was written (the `value` of its parse cache entry) if that is available, because loading
   * applies defaults and parses addresses again.
   */
  #format({ resource, file }: ManifestObject): string {
    const cachedText = this.#texts.get(resource);
    if (cachedText !== undefined) return cachedText;
    const text = JSON.stringify(
      {
        schemaVersion: savedRoutesFormat.version,
        file,
        value: takeParseCacheEntry(resource)?.value ?? resource,
      },
      writeNetworksAsText,
    );
    this.#texts.set(resource, text);
    return text;
  }
}
