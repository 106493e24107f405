import type { Note, SourceLocation } from './notes.ts';

export interface SourceFile {
  /** The path as the user wrote it, or `<stdin>`. */
  readonly name: string;
  readonly text: string;
}

/** Access to further files, such as includes. */
export interface SourceFiles {
  /** Returns the text of a file within the input limits, or why it cannot be read. */
  read(
    path: string,
  ): { readonly ok: true; readonly text: string } | { readonly ok: false; readonly message: string };
  /** Returns the sorted paths of the files that match a shell pattern, which may be relative to `folder`. */
  glob(pattern: string, folder: string): readonly string[];
}

export interface ImportInput {
  readonly file: SourceFile;
  readonly files: SourceFiles;
  /** Returns what iptables-save and ip6tables-save print on this host, or undefined if it may not read that. */
  readonly readIptablesSave?: (() => string | undefined) | undefined;
  /** Whether the manifests are for the folder of a standalone host, or for a Kubernetes cluster. */
  readonly target: 'files' | 'cluster';
  /** The namespace of VirtualServices and RealServers. */
  readonly namespace: string;
  /** The values of the importer's own flags. */
  readonly flags: Readonly<Record<string, string>>;
}

/** An object as a user would write it. Fields that are undefined are not printed. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata?: { readonly name: string; readonly namespace?: string | undefined };
  readonly [field: string]: unknown;
}

export interface ImportedObject {
  readonly manifest: Manifest;
  /** Where the source describes this object. */
  readonly at: SourceLocation;
  /** Printed as comments above the object. */
  readonly notes: readonly Note[];
}

export interface ImportResult {
  readonly objects: readonly ImportedObject[];
  /** The notes that belong to no object. */
  readonly notes: readonly Note[];
  /** Whether the imported configuration is what this host serves now. @default false */
  readonly isServedHere?: boolean;
}

export interface Importer {
  readonly name: string;
  /** What the argument FILE must contain, for the help text. */
  readonly reads: string;
  /** Flags of this source only. Each takes a value. */
  readonly flags: readonly {
    readonly name: string;
    readonly placeholder: string;
    readonly description: string;
  }[];
  /** @throws LvsError LVS_IMPORT_INVALID from `sourceError` if the source is broken. */
  convert(input: ImportInput): ImportResult;
}

/** The fields of a parsed spec as a user writes them: each may be omitted. */
export type DeepPartial<Value> = Value extends string | number | boolean | readonly unknown[] | undefined
  ? Value
  : { readonly [Key in keyof Value]?: DeepPartial<Value[Key]> | undefined };
