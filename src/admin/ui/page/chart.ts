import { h, type ComponentChildren } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type { Series, PageView } from '../view.ts';
import { el } from './elements.ts';
import { formatClock } from './format.ts';
import { spanMsOf } from './sparklines.ts';

export interface ChartProps {
  readonly title: string;
  readonly view: PageView;
  readonly lines: readonly { readonly label: string; readonly series: Series }[];
  readonly format: (value: number | null) => string;
  readonly isStepped?: boolean;
}

/** The limit of lines in a chart, which is the number of colours in style.css. */
export const maxLines = 10;
const dashes = [[], [7, 3], [2, 3]];
const height = 170;

/** A chart over the history. Its legend shows the values under the pointer, or else the newest. */
export function Chart(props: ChartProps): ComponentChildren {
  const { title, view, lines } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  useLayoutEffect(() => {
    const element = container.current;
    if (element === null) return undefined;
    const chart = new uPlot(makeOptions(props, element), [[], ...lines.map(() => [])], element);
    const observer = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    plot.current = chart;
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [lines.map(({ label }) => label).join('\n')]);
  // Every rendering draws again, which also applies a new theme.
  useLayoutEffect(() => {
    plot.current?.batch((chart: uPlot) => {
      chart.setData([[...view.times], ...lines.map(({ series }) => [...series])], false);
      chart.setScale('x', { min: view.nowMs - spanMsOf(view), max: view.nowMs });
    });
    plot.current?.setLegend({}, false);
  });
  return el('figure.card.chart', el('figcaption', title), h('div', { ref: container }));
}

function makeOptions({ lines, format, isStepped }: ChartProps, element: HTMLElement): uPlot.Options {
  // A canvas cannot resolve the CSS function light-dark(). So the colour is set on the element, and read back in its
  // computed form.
  const colour = (name: string) => (): string => {
    element.style.outlineColor = `var(--${name})`;
    return getComputedStyle(element).outlineColor;
  };
  const axis: uPlot.Axis = {
    stroke: colour('muted'),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    grid: { stroke: colour('line'), width: 1 },
    ticks: { show: false },
  };
  const integerTickSteps = Array.from({ length: 12 }, (_, power) =>
    [1, 2, 5].map((n) => n * 10 ** power),
  ).flat();
  return {
    width: element.clientWidth,
    height,
    ms: 1,
    padding: [10, 24, 0, 0],
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts' } },
    legend: {
      markers: { dash: (_, index) => ['solid', 'dashed', 'dotted'][(index - 1) % dashes.length] ?? '' },
    },
    scales: { y: { range: (_, __, highest) => [0, Math.max(1, highest) * 1.1] } },
    axes: [
      { ...axis, space: 90, size: 28, values: (_, ticks) => ticks.map(formatClock) },
      {
        ...axis,
        space: 28,
        size: 12 + 7 * format(88_888).length,
        incrs: integerTickSteps,
        values: (_, ticks) => ticks.map(format),
      },
    ],
    series: [
      { label: 'Time', value: (_, atMs, __, index) => (index === null ? 'newest' : formatClock(atMs)) },
      ...lines.map(({ label }, index): uPlot.Series => ({
        label,
        stroke: colour(`series-${index}`),
        width: 1.75,
        dash: dashes[index % dashes.length] ?? [],
        points: { show: false },
        value: (chart, value, seriesIndex, at) =>
          format(at === null ? (chart.data[seriesIndex]?.at(-1) ?? null) : value),
        ...(isStepped === true && uPlot.paths.stepped && { paths: uPlot.paths.stepped({ align: 1 }) }),
      })),
    ],
  };
}
