export function sum(values: readonly number[]): number {
  return values.reduce((left, right) => left + right, 0);
}

/**
 * Returns the quantile `part` (0 to 1) of the defined values, taking the lower of two neighbours, or 0 if there are
 * none.
 */
export function quantile(values: readonly (number | undefined)[], part: number): number {
  const known = values.filter((value) => value !== undefined).toSorted((a, b) => a - b);
  return known[Math.floor((known.length - 1) * part)] ?? 0;
}

export function clamp(value: number, low: number, high: number): number {
  return Math.min(high, Math.max(low, value));
}
