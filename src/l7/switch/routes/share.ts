/** The resolution of traffic splitting: the smallest share is 1 in 100. */
export const partsPerSplit = 100;

/**
 * Divides 100 parts by weight, as exactly as whole numbers can. A weight above 0 gets at least one.
 * @param weights at most 16, and at least one of them above 0
 */
export function toPercentages(weights: readonly number[]): readonly number[] {
  const sum = weights.reduce((total, weight) => total + weight, 0);
  const exact = weights.map((weight) => (weight * partsPerSplit) / sum);
  const parts = exact.map((share) => (share > 0 ? Math.max(1, Math.floor(share)) : 0));
  for (let remaining = partsPerSplit - parts.reduce((total, part) => total + part, 0); remaining !== 0;) {
    const step = Math.sign(remaining);
    // The backend that is furthest from its exact share, in the direction that is needed.
    const errors = exact.map((share, index) => {
      const part = parts[index] ?? 0;
      return share === 0 || (step < 0 && part === 1) ? Number.NEGATIVE_INFINITY : step * (share - part);
    });
    const furthest = errors.indexOf(Math.max(...errors));
    parts[furthest] = (parts[furthest] ?? 0) + step;
    remaining -= step;
  }
  return parts;
}

/**
 * Expresses a fraction that is too fine for one split of 100 parts. One in 100 requests is drawn at random and gets the
 * split `drawn`, and the others get `usual`. Together they give steps of 1 in 10,000. The result is never rounded to no
 * requests or to all, unless the fraction is 0 or 1.
 * @returns the parts of each split that the fraction gets
 */
export function divideFinely(fraction: number): Readonly<Record<'drawn' | 'usual', number>> {
  const totalSteps = partsPerSplit ** 2;
  const steps = Math.min(
    Math.max(Math.round(fraction * totalSteps), Math.ceil(fraction)),
    totalSteps - Math.ceil(1 - fraction),
  );
  const usual = Math.min(Math.floor(steps / (partsPerSplit - 1)), partsPerSplit);
  return { drawn: steps - usual * (partsPerSplit - 1), usual };
}
