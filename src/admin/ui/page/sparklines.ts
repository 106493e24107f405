/**
 * The sparklines and state timelines that show the history of a table row. They share one time axis, which ends now.
 */
import { h, type ComponentChildren } from 'preact';
import type { Series, ServerHistory, ServerState, PageView } from '../view.ts';
import { toneOf } from './elements.ts';
import { formatClock, formatDuration } from './format.ts';

const [width, height] = [300, 24];
const frame = { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none' };

/**
 * Returns the time that the axis covers. It grows from a minute to the whole length of the history, so that a page that
 * was just started is not empty.
 */
export function spanMsOf({ times, nowMs, windowMs }: PageView): number {
  return Math.min(windowMs, Math.max(60_000, nowMs - (times[0] ?? nowMs)));
}

function positionsOf(view: PageView): number[] {
  const spanMs = spanMsOf(view);
  return view.times.map((atMs) => Math.round(10 * width * (1 - (view.nowMs - atMs) / spanMs)) / 10);
}

/**
 * Returns the stretches of equal keys, each with its first index and the index after its last. A null key belongs to no
 * stretch.
 */
function listRuns<Key>(keys: readonly (Key | null)[]): { key: Key; from: number; to: number }[] {
  const runs: { key: Key; from: number; to: number }[] = [];
  for (const [index, key] of keys.entries()) {
    const last = runs.at(-1);
    if (last?.key === key && last.to === index) last.to++;
    else if (key !== null) runs.push({ key, from: index, to: index + 1 });
  }
  return runs;
}

export function maxValueOf(...all: readonly Series[]): number {
  return all.flat().reduce<number>((highest, value) => Math.max(highest, value ?? 0), 1);
}

/** @param highest the top of the scale, which the servers of one service share */
export function sparkline(view: PageView, series: Series, highest = maxValueOf(series)): ComponentChildren {
  const x = positionsOf(view);
  const y = (index: number): string =>
    (height - 1 - ((series[index] ?? 0) / highest) * (height - 3)).toFixed(1);
  let [line, area] = ['', ''];
  for (const { from, to } of listRuns(series.map((value) => (value === null ? null : true)))) {
    const points = x
      .slice(from, to)
      .map((pointX, index) => `${pointX} ${y(from + index)}`)
      .join('L');
    line += `M${points}`;
    area += `M${x[from]} ${height}L${points}V${height}z`;
  }
  return h(
    'svg',
    { ...frame, class: 'sparkline', 'aria-hidden': true },
    h('path', { class: 'area', d: area }),
    h('path', { class: 'line', d: line }),
  );
}

/** The states differ in height too, for those who do not see the colours. */
const barHeights: Readonly<Record<ServerState, number>> = { Serving: 6, Failing: 24, Draining: 14, Idle: 2 };

export function stateTimeline(view: PageView, { state }: ServerHistory): ComponentChildren {
  const x = positionsOf(view);
  const runs = listRuns(state).map(({ key, from, to }) => {
    const [startMs = 0, endMs = view.readAtMs] = [view.times[from], view.times[to]];
    const [left = 0, right = view.staleness === undefined ? width : (x.at(-1) ?? 0)] = [x[from], x[to]];
    return {
      key,
      left,
      right,
      text: `${key} from ${formatClock(startMs)} for ${formatDuration(endMs - startMs)}`,
    };
  });
  return h(
    'svg',
    { ...frame, class: 'timeline', role: 'img', 'aria-label': runs.map(({ text }) => text).join('; ') },
    runs.map(({ key, left, right, text }) =>
      h(
        'rect',
        {
          class: toneOf(key),
          x: left,
          width: Math.max(2, right - left),
          y: (height - barHeights[key]) / 2,
          height: barHeights[key],
        },
        h('title', null, text),
      ),
    ),
  );
}
