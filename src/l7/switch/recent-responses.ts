import type { Responses } from '#overview';
import type { SwitchReport } from './switch-report.ts';

type ResponseTotals = Pick<SwitchReport, 'listeners' | 'backends'>;
type Counts = ReadonlyMap<string, Omit<Responses, 'seconds'>>;

const windowMs = 60_000;
const sampleIntervalMs = 10_000;

/** Turns HAProxy's totals into those of about the last minute, so that an old outage does not look like a current one. */
export class RecentResponses {
  #samples: readonly { readonly atMs: number; readonly counts: Counts }[] = [];

  /** HAProxy counts from 0 after a start or reload. */
  reset(nowMs: number): void {
    this.#samples = [{ atMs: nowMs, counts: new Map() }];
  }

  add(totals: ResponseTotals, nowMs: number): void {
    const last = this.#samples.at(-1);
    // A report without listeners means that HAProxy did not respond.
    if (totals.listeners.length === 0 || (last !== undefined && nowMs - last.atMs < sampleIntervalMs)) return;
    const oldest = this.#samples.findLastIndex(({ atMs }) => nowMs - atMs >= windowMs);
    this.#samples = [...this.#samples.slice(Math.max(0, oldest)), { atMs: nowMs, counts: countsOf(totals) }];
  }

  /** Returns the responses between the oldest sample and these totals, by the name of the listener or backend. */
  countRecent(totals: ResponseTotals, nowMs: number): ReadonlyMap<string, Responses> {
    const [first] = this.#samples;
    if (first === undefined) return new Map();
    const seconds = Math.ceil((nowMs - first.atMs) / 1000);
    return new Map(
      [...countsOf(totals)].map(([name, current]) => {
        const earlier = first.counts.get(name);
        const hasNotReset =
          earlier !== undefined &&
          earlier.total <= current.total &&
          earlier.serverErrors <= current.serverErrors;
        const { total, serverErrors } = hasNotReset ? earlier : { total: 0, serverErrors: 0 };
        return [
          name,
          { total: current.total - total, serverErrors: current.serverErrors - serverErrors, seconds },
        ];
      }),
    );
  }
}

function countsOf({ listeners, backends }: ResponseTotals): Counts {
  return new Map(
    [...listeners, ...backends].map(({ name, answers: byStatusClass }) => [
      name,
      {
        total: Object.values(byStatusClass).reduce((sum, count) => sum + count, 0),
        serverErrors: byStatusClass['5xx'],
      },
    ]),
  );
}
