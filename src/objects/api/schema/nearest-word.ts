/**
 * Returns the known word that the user most likely meant, or undefined if none is close. A word is close if one letter
 * or at most a third of its letters differ (by insertion, deletion, substitution or transposition). Case is ignored, so
 * `Scheduler` finds `scheduler`.
 */
export function nearestWord(word: string, knownWords: readonly string[]): string | undefined {
  // Longer input is not a typo, and the distance below costs its length times that of every known word.
  if (word.length > 64) return undefined;
  const lowerCaseWord = word.toLowerCase();
  let nearest: string | undefined;
  let nearestDistance = Number.POSITIVE_INFINITY;
  for (const candidate of knownWords) {
    const distance = editDistance(lowerCaseWord, candidate.toLowerCase());
    if (distance <= Math.max(1, Math.floor(candidate.length / 3)) && distance < nearestDistance) {
      nearest = candidate;
      nearestDistance = distance;
    }
  }
  return nearest;
}

/** Optimal string alignment: Levenshtein's distance, with a swap of neighbours counting as one. */
function editDistance(from: string, to: string): number {
  let beforePrevious: number[] = [];
  let previous = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let row = 1; row <= from.length; row++) {
    const current = [row];
    for (let column = 1; column <= to.length; column++) {
      const replaceCost = from[row - 1] === to[column - 1] ? 0 : 1;
      let best = Math.min(
        at(previous, column) + 1,
        at(current, column - 1) + 1,
        at(previous, column - 1) + replaceCost,
      );
      const isSwap =
        row > 1 && column > 1 && from[row - 1] === to[column - 2] && from[row - 2] === to[column - 1];
      if (isSwap) best = Math.min(best, at(beforePrevious, column - 2) + 1);
      current.push(best);
    }
    beforePrevious = previous;
    previous = current;
  }
  return at(previous, to.length);
}

function at(row: readonly number[], column: number): number {
  return row[column] ?? Number.POSITIVE_INFINITY;
}
