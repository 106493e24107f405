export interface Recording {
  readonly pods: readonly string[];
  /** The computed weight of each pod, once a second. */
  readonly weights: readonly (readonly number[])[];
  /** When the last pod became slow. */
  readonly slowFromSeconds: number;
}

/** People with any colour vision can tell these apart. */
const colours = ['#0072b2', '#009e73', '#d55e00'];
const [width, height, left, right, top, bottom] = [760, 290, 50, 730, 66, 256];

export function drawWeights({ pods, weights, slowFromSeconds }: Recording): string {
  const largest = Math.ceil(Math.max(...weights.flat()) / 50 + 0.5) * 50;
  const x = (seconds: number): number => Math.round(left + ((right - left) * seconds) / weights.length);
  const y = (weight: number): number => Math.round(bottom - ((bottom - top) * weight) / largest);
  const slowX = x(slowFromSeconds);
  const lines = pods.flatMap((name, pod) => {
    const steps = weights.map(
      (row, second) => `${second === 0 ? `M${left} ` : 'V'}${y(row[pod] ?? 0)}H${x(second + 1)}`,
    );
    return [
      `<path d="${steps.join('')}M${left + pod * 100} 46h20" fill="none" stroke="${colours[pod]}" stroke-width="2.5"/>`,
      `<text x="${left + pod * 100 + 26}" y="50">${name}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" viewBox="0 0 ${width} ${height}" font-family="DejaVu Sans, Verdana, sans-serif" font-size="12">`,
    `<rect width="${width}" height="${height}" fill="#ffffff"/>`,
    '<text x="16" y="26" font-size="15" font-weight="bold">The computed weights of three pods</text>',
    `<rect x="${slowX}" y="${top}" width="${right - slowX}" height="${bottom - top}" fill="#fdf3ec"/>`,
    `<text x="${slowX + 8}" y="${top + 16}">${pods.at(-1)} needs eight times the CPU for a request</text>`,
    ...listTicks(largest, 50).flatMap((weight) => [
      `<path d="M${left} ${y(weight)}H${right}" stroke="#dddddd"/>`,
      `<text x="${left - 8}" y="${y(weight) + 4}" text-anchor="end">${weight}</text>`,
    ]),
    ...listTicks(weights.length, 30).map(
      (seconds) => `<text x="${x(seconds)}" y="${bottom + 20}" text-anchor="middle">${seconds} s</text>`,
    ),
    ...lines,
    '</svg>\n',
  ].join('\n');
}

function listTicks(last: number, step: number): number[] {
  return Array.from({ length: Math.floor(last / step) + 1 }, (_, index) => index * step);
}
