/** What one run takes from the record, and what it adds. */
import type { FileResult } from './file-run.ts';
import type { LayerFile } from './fingerprints.ts';
import { needsLab, type Layer } from './layers/layer.ts';
import type { TestRecord } from './record.ts';
import type { LayerQueue, TestProcess } from './selection.ts';

interface RunOptions {
  readonly resume: boolean;
  /** CI neither reads nor writes a verdict. */
  readonly isCi: boolean;
}

export class RecordKeeper {
  readonly #record: TestRecord;
  readonly #isCi: boolean;
  readonly #isResumed: boolean;
  readonly #print: (line: string) => void;
  #lastEnded: TestProcess | undefined;
  hasSkipped = false;

  constructor(record: TestRecord, { resume, isCi }: RunOptions, print: (line: string) => void) {
    this.#record = record;
    this.#isCi = isCi;
    this.#isResumed = resume && !isCi;
    this.#print = print;
    if (resume && isCi) print('CI is set, so --resume is ignored and every file runs.');
  }

  skipPassed(queues: readonly LayerQueue[]): readonly LayerQueue[] {
    if (!this.#isResumed) return queues;
    const verdictOf = this.#record.readVerdicts();
    const left = queues.map(([layer, processes]): LayerQueue => {
      const mustRun = (test: TestProcess) => (file: string) =>
        (verdictOf(toLayerFile(layer, test, file)) ?? 'failed') === 'failed';
      const rest = processes.map((test) => ({ ...test, files: test.files.filter(mustRun(test)) }));
      return [layer, rest.filter(({ files }) => files.length > 0)];
    });
    const skipped = listLayerFiles(queues).length - listLayerFiles(left).length;
    this.hasSkipped = skipped > 0;
    this.#print(`Files that are skipped, because they have passed unchanged: ${skipped}`);
    return left;
  }

  /** A file of which only some tests ran has not passed, and one that was interrupted or never began has not failed. */
  add(layer: Layer, test: TestProcess, result: FileResult, isInterrupted: boolean): void {
    const hasFailed = result.failed.length > 0;
    const hasNotBegun = result.failed[0]?.error.startsWith('It did not run') === true;
    if (this.#isCi || (hasFailed && isInterrupted) || hasNotBegun) return;
    if (test !== this.#lastEnded) this.#record.noteEndOfProcess();
    this.#lastEnded = test;
    const file = toLayerFile(layer, test, result.file);
    if (!this.#isResumed) {
      if (hasFailed) this.#record.withdrawPass(file);
    } else if ((hasFailed || test.namePattern === undefined) && !this.#record.add(file, result))
      this.#print(
        '        This is not recorded, because a file that it depends on has changed during the run.',
      );
  }

  /** @param queues all files of the run's layers, whatever its shard and filter */
  printProgress(queues: readonly LayerQueue[]): void {
    if (!this.#isResumed) return;
    const tests = listLayerFiles(queues);
    const byVerdict = Map.groupBy(tests, this.#record.readVerdicts());
    const [failed = [], flaky = [], unknown = []] = (['failed', 'flaky', undefined] as const).map((verdict) =>
      byVerdict.get(verdict),
    );
    for (const { layer, file } of failed) this.#print(`failed: ${file} (${layer})`);
    for (const { layer, file } of flaky)
      this.#print(`flaky: ${file} (${layer}) failed and then passed unchanged`);
    this.#print(
      `${failed.length + unknown.length} of ${tests.length} files have yet to pass, ${flaky.length} flaky`,
    );
  }
}

function toLayerFile(layer: Layer, test: TestProcess, file: string): LayerFile {
  return { layer: layer.name, file, isInLab: needsLab(test) };
}

function listLayerFiles(queues: readonly LayerQueue[]): LayerFile[] {
  return queues.flatMap(([layer, processes]) =>
    processes.flatMap((test) => test.files.map((file) => toLayerFile(layer, test, file))),
  );
}
