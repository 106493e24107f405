/** The last verdict and time of each test file, so that a long run can be resumed, also in another clone. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { FileResult } from './file-run.ts';
import { recordFile, watchCheckout, type Fingerprints, type LayerFile } from './fingerprints.ts';

/** A flaky file has failed and then passed with the same fingerprint. */
const verdicts = ['passed', 'failed', 'flaky'] as const;
type Verdict = (typeof verdicts)[number];

type Entry = readonly [verdict: Verdict, seconds: number, fingerprint: string];
type Entries = Record<string, Entry | undefined>;

const keyOf = ({ layer, file }: Pick<LayerFile, 'layer' | 'file'>): string => `${layer} ${file}`;

export class TestRecord {
  readonly #root: string;
  readonly #readCheckout: () => Fingerprints;
  #atStart: Fingerprints | undefined;
  #atEnd: Fingerprints | undefined;

  constructor(root: string, env: NodeJS.ProcessEnv) {
    this.#root = root;
    this.#readCheckout = watchCheckout(root, env);
  }

  /** @returns the verdicts that hold for the checkout as it is now; undefined for a file that has none */
  readVerdicts(): (test: LayerFile) => Verdict | undefined {
    const [entries, fingerprintOf] = [this.#read(), this.#readCheckout()];
    this.#atStart ??= fingerprintOf;
    return (test) => {
      const [verdict, , fingerprint] = entries[keyOf(test)] ?? [];
      return fingerprint === fingerprintOf(test) ? verdict : undefined;
    };
  }

  /** Says that files have just ended. The next of their results looks at the checkout again, once for all of them. */
  noteEndOfProcess(): void {
    this.#atEnd = undefined;
  }

  /** @returns false if the file's inputs have changed since `readVerdicts`. It may have run with either, so nothing is recorded. */
  add(test: LayerFile, { failed, skipped, seconds }: FileResult): boolean {
    const fingerprint = this.#fingerprintAtEnd(test);
    if (fingerprint !== this.#atStart?.(test)) return false;
    this.#update(test, (last) => {
      const hasFailedBefore = last?.[2] === fingerprint && last[0] !== 'passed';
      const verdict = failed.length + skipped.length > 0 ? 'failed' : hasFailedBefore ? 'flaky' : 'passed';
      return [verdict, Math.round(seconds * 10) / 10, fingerprint];
    });
    return true;
  }

  /** For a failure in a run without `--resume`, which records nothing else. */
  withdrawPass(test: LayerFile): void {
    const [verdict, seconds = 0, fingerprint] = parseEntries(this.#readText())?.[keyOf(test)] ?? [];
    if (fingerprint !== undefined && verdict !== 'failed' && fingerprint === this.#fingerprintAtEnd(test))
      this.#update(test, () => ['failed', seconds, fingerprint]);
  }

  #fingerprintAtEnd(test: LayerFile): string {
    return (this.#atEnd ??= this.#readCheckout())(test);
  }

  /** Reads the file anew, because another shard may write it too. */
  #update(test: LayerFile, change: (last: Entry | undefined) => Entry): void {
    const entries = this.#read();
    entries[keyOf(test)] = change(entries[keyOf(test)]);
    const lines = Object.keys(entries)
      .filter((key) => existsSync(path.join(this.#root, key.slice(key.indexOf(' ') + 1))))
      .toSorted()
      .map((key) => `${JSON.stringify(key)}: ${JSON.stringify(entries[key])}`);
    const file = path.join(this.#root, recordFile);
    writeFileSync(`${file}.${process.pid}`, `{\n${lines.join(',\n')}\n}\n`);
    renameSync(`${file}.${process.pid}`, file);
  }

  #read(): Entries {
    const entries = parseEntries(this.#readText());
    if (entries === undefined)
      throw new Error(`${recordFile} is damaged. Restore it with Git, or delete it.`);
    return entries;
  }

  #readText(): string {
    const file = path.join(this.#root, recordFile);
    return existsSync(file) ? readFileSync(file, 'utf8') : '{}';
  }
}

/** @returns undefined for a damaged record, which must not stop a run that needs no verdicts */
function parseEntries(text: string): Entries | undefined {
  try {
    const entries = JSON.parse(text) as Entries;
    const isEntry = (entry: Entry | undefined) => verdicts.includes(entry[0]) && entry[1] >= 0;
    return Object.values(entries).every(isEntry) ? entries : undefined;
  } catch {
    return undefined;
  }
}

/** The times come from the committed record, so that all shards of a commit divide the files alike. */
export function readTimes(root: string): (layer: string, file: string) => number | undefined {
  const { stdout } = spawnSync('git', ['show', `HEAD:./${recordFile}`], {
    cwd: root,
    encoding: 'utf8',
  });
  const entries = parseEntries(stdout);
  return (layer, file) => entries?.[keyOf({ layer, file })]?.[1];
}
