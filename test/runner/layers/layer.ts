/** Where a test file runs. */
export type Place =
  /** On this machine, in one process with the other files of its folder, unless it says "alone in its process". */
  | 'shared process'
  /** On this machine, in a process of its own. */
  | 'own process'
  /** Bundled, with the lab's programs, on this machine's kernel and clock. Where namespaces are forbidden: in a lab. */
  | 'namespaces'
  /** Bundled, in a User-Mode Linux of its own, on the lab's virtual clock. */
  | 'lab'
  /** Bundled, in Debian's own kernel in QEMU. */
  | 'virtual machine';

export function needsLab({ place }: { readonly place: Place }): boolean {
  return place !== 'shared process' && place !== 'own process';
}

/** Test files of a layer that run in the same way. */
export interface Part {
  /** Glob patterns, relative to the repository. */
  readonly files: readonly string[];
  readonly place: Place;
  /** Keeps only the files whose text matches. */
  readonly containing?: RegExp;
  /** The files also stay with a fallback, such as `unit`. Otherwise this part takes them from there. */
  readonly isRepeat?: boolean;
  /** Gets only the files that no other part takes. Of two fallbacks, that of the later layer wins. */
  readonly isFallback?: boolean;
}

export interface Preparation {
  /** The files that are about to run. */
  readonly files: readonly string[];
  readonly progress: (line: string) => void;
}

export type Environment = Readonly<Record<string, string>>;

export interface Layer {
  readonly name: string;
  /** A file belongs to the first part that matches it. */
  readonly parts: readonly Part[];
  /** Files of the same group share a process. @default the source folder that a file tests */
  readonly groupOf?: (file: string) => string;
  /** How many processes run side by side. @default one for each processor */
  readonly atOnce?: number;
  /**
   * Installs and builds what the files need. The runner itself provides the lab and the product's bundle where a part
   * runs in a kernel.
   *
   * @returns environment variables for the layer's tests, also for those in a lab
   * @throws Error that names the command which installs what is missing; the layer then fails with it
   */
  readonly prepare?: (preparation: Preparation) => Promise<Environment | void> | Environment | void;
}
