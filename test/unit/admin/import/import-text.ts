import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseAllDocuments } from 'yaml';
import { runCommand } from '../../cli/run-command.ts';

export interface ImportedDocument {
  readonly kind: string;
  readonly metadata?: { readonly name: string; readonly namespace?: string };
  readonly spec?: Readonly<Record<string, unknown>>;
  readonly [field: string]: unknown;
}

export interface Imported {
  readonly code: number;
  readonly stdout: string;
  /** Without the folder of the files. */
  readonly stderr: string;
  readonly documents: readonly ImportedDocument[];
  /** The specs of the objects of one kind. */
  readonly specs: (kind: string) => readonly Readonly<Record<string, unknown>>[];
}

/**
 * Runs `lvs-operator import` on the file `input`, and asserts that `validate` accepts the manifests unless they are for
 * a cluster.
 * @param options.files further files by relative path; a flag that is such a path gets the full one
 */
export async function importText(
  source: string,
  text: string | Uint8Array,
  options: { readonly flags?: readonly string[]; readonly files?: Readonly<Record<string, string>> } = {},
): Promise<Imported> {
  const { flags = [], files = {} } = options;
  const folder = mkdtempSync(path.join(tmpdir(), 'lvs-import-'));
  const write = (name: string, content: string | Uint8Array): string => {
    const file = path.join(folder, name);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, content);
    return file;
  };
  try {
    const paths = new Map(Object.entries(files).map(([name, content]) => [name, write(name, content)]));
    const args = flags.map((flag) => paths.get(flag) ?? flag);
    const result = await runCommand(['import', source, write('input', text), ...args]);
    const [stdout = '', stderr = ''] = [result.stdout, result.stderr].map((one) =>
      one.replaceAll(`${folder}/`, ''),
    );
    // kubectl reads YAML 1.1.
    const documents = parseAllDocuments(stdout, { version: '1.1' }).map(
      (one) => one.toJS() as ImportedDocument,
    );
    if (result.code !== 0) assert.equal(stdout, '');
    else if (!flags.includes('cluster') && stdout !== '') {
      const validated = await runCommand(['validate', write('imported.yaml', stdout)]);
      assert.equal(validated.code, 0, validated.stdout + stdout);
    }
    const specs = (kind: string) => documents.filter((one) => one.kind === kind).map(({ spec = {} }) => spec);
    return { code: result.code, stdout, stderr, documents, specs };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
