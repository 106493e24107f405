/** A virtual day of churn in rounds of half an hour. Each round has names and addresses that no other has. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../support/until.ts';

const rounds = 48;
/** The objects of a round live for this many rounds. */
const lifeRounds = 3;
/** The type feedback of V8 and the bounded log of events still grow in the afternoon. */
const heapSlackBytes = 400_000;

/** Names and addresses have the same length in each round. */
export const nameOf = (round: number): string => `round${100 + round}x`;
export const serverOf = (round: number, index: number): string => `10.77.${100 + round}.${100 + index}`;
export const vipOf = (round: number, index: number): string => `198.18.${100 + round}.${100 + index}`;

export interface Subject {
  readonly pid: number;
  /** Adds the objects of a round, and waits until they are served. */
  add(round: number): Promise<void>;
  remove(round: number): Promise<void>;
  scrape(): Promise<string>;
  /** The bytes or entries of each thing that it stores. */
  measureState(): Promise<Record<string, number>>;
}

export class Soak {
  readonly #folder = process.env['LVS_SOAK_FOLDER'] ?? mkdtempSync(join(tmpdir(), 'soak-'));
  /** The environment of the process under test. */
  readonly env = {
    LVS_SOAK_FOLDER: this.#folder,
    NODE_OPTIONS: `--expose-gc --import=${resolve('test/long/soak-probe.ts')}`,
  };

  /** Compares noon with midnight. */
  async run(subject: Subject): Promise<void> {
    const sizes: Record<string, number>[] = [];
    for (let round = 1; round <= rounds; round++) {
      await subject.add(round);
      if (round > lifeRounds) await subject.remove(round - lifeRounds);
      await subject.scrape();
      process.kill(subject.pid, 'SIGUSR2');
      await sleep(100);
      if (round % (rounds / 2) === 0) sizes.push(await this.#measure(subject));
    }
    const [noon, midnight] = sizes;
    console.log(`measured: noon ${JSON.stringify(noon)}\nmeasured: midnight ${JSON.stringify(midnight)}`);
    const kept = await this.#listRoundsInHeap(subject);
    // These only help to find a leak, because bounded logs keep old names too.
    console.log(`measured: the heap has names of the rounds ${kept.join(' ')}`);
    assert.ok(kept.includes(rounds), 'the control: the search finds the names of the last round');
    // Counters in files gain digits, and a probe may have a socket open.
    const slack = (what: string): number =>
      ({ heap: heapSlackBytes, descriptors: 5, series: 0 })[what] ?? 0.02 * noon[what];
    const grown = Object.keys(midnight).filter((what) => !(midnight[what] <= noon[what] + slack(what)));
    assert.deepEqual(grown, []);
  }

  close(): void {
    if (process.env['LVS_SOAK_FOLDER'] === undefined) rmSync(this.#folder, { recursive: true });
  }

  async #measure(subject: Subject): Promise<Record<string, number>> {
    const state = await subject.measureState();
    // Each kind of garbage collection gets its series when it first runs.
    const series = (await subject.scrape()).match(/^(?!nodejs_gc_)\w/gm).length;
    const heap = Number(await this.#ask(subject, 'SIGWINCH', 'size'));
    return { heap, series, descriptors: readdirSync(`/proc/${subject.pid}/fd`).length, ...state };
  }

  async #listRoundsInHeap(subject: Subject): Promise<number[]> {
    const text = await this.#ask(subject, 'SIGURG', 'heaps');
    const found = [...text.matchAll(/(?:round|10\.77\.|198\.18\.)1(\d\d)[x.]/g)].map(([, round]) =>
      Number(round),
    );
    return [...new Set(found)].toSorted((a, b) => a - b);
  }

  async #ask({ pid }: Subject, signal: string, name: string): Promise<string> {
    const path = join(this.#folder, name);
    rmSync(path, { force: true });
    process.kill(pid, signal);
    await until(`the process has written its ${name}`, () => existsSync(path), { timeoutMs: 300_000 });
    return readFileSync(path, 'latin1');
  }
}
