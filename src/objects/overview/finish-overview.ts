import { lookUpReason } from '#base';
import { keyOfRef } from './objects.ts';
import type { Overview, ReportedProblem } from './overview.ts';

/**
 * The last step in building an overview. It merges the equal problems of several directors, adds remedies, and sorts
 * the lists.
 */
export function finishOverview(overview: Overview): Overview {
  const equalProblems = Map.groupBy(overview.problems, ({ object, service, location, reason, message }) =>
    [keyOfRef(object), keyOfRef(service), location, reason, message].join('\n'),
  );
  return {
    ...overview,
    problems: [...equalProblems.values()]
      .flatMap(joinProblems)
      .toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error')),
    events: overview.events.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at)),
  };
}

function joinProblems(equalProblems: readonly ReportedProblem[]): readonly ReportedProblem[] {
  const directors = [...new Set(equalProblems.flatMap((problem) => problem.directors ?? []))].toSorted();
  return equalProblems.slice(0, 1).map((first) => ({
    ...first,
    directors: directors.length === 0 ? undefined : directors,
    remedy: first.remedy ?? lookUpReason(first.reason).remedy,
  }));
}
