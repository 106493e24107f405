import type { Responses } from '#overview';
import type { SwitchReport } from './switch-report.ts';

type Counted = Pick<SwitchReport, 'listeners' | 'backends'>;
type Counts = ReadonlyMap<string, Omit<Responses, 'seconds'>>;

const windowMs = 60_000;
const stepMs = 10_000;

/** Turns HAProxy's totals into those of about the last minute, so that an old outage does not look like a current one. */
export class RecentResponses {
  #samples: readonly { readonly atMs: number; readonly counts: Counts }[] = [];

  /** HAProxy counts from 0 after a start or reload. */
  reset(nowMs: number): void {
    this.#samples = [{ atMs: nowMs, counts: new Map() }];
  }

  add(counted: Counted, nowMs: number): void {
    const last = this.#samples.at(-1);
    // A report without listeners means that HAProxy did not respond.
    if (counted.listeners.length === 0 || (last !== undefined && nowMs - last.atMs < stepMs)) return;
    const oldest = this.#samples.findLastIndex(({ atMs }) => nowMs - atMs >= windowMs);
    this.#samples = [...this.#samples.slice(Math.max(0, oldest)), { atMs: nowMs, counts: countsOf(counted) }];
  }

  /** @returns the responses by the name of the listener or backend */
  until(counted: Counted, nowMs: number): ReadonlyMap<string, Responses> {
    const [first] = this.#samples;
    if (first === undefined) return new Map();
    const seconds = Math.ceil((nowMs - first.atMs) / 1000);
    return new Map(
      [...countsOf(counted)].map(([name, now]) => {
        const then = first.counts.get(name);
        const isLater =
          then !== undefined && then.total <= now.total && then.serverErrors <= now.serverErrors;
        const { total, serverErrors } = isLater ? then : { total: 0, serverErrors: 0 };
        return [name, { total: now.total - total, serverErrors: now.serverErrors - serverErrors, seconds }];
      }),
    );
  }
}

function countsOf({ listeners, backends }: Counted): Counts {
  return new Map(
    [...listeners, ...backends].map(({ name, answers }) => [
      name,
      { total: Object.values(answers).reduce((sum, count) => sum + count, 0), serverErrors: answers['5xx'] },
    ]),
  );
}
