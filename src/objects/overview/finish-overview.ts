import { lookUpReason } from '#base';
import { keyOf } from './objects.ts';
import type { Overview, ReportedProblem } from './overview.ts';

/** The last step of a source. It joins what several directors report alike, adds remedies, and sorts the lists. */
export function finishOverview(overview: Overview): Overview {
  const alike = Map.groupBy(overview.problems, ({ object, service, location, reason, message }) =>
    [keyOf(object), keyOf(service), location, reason, message].join('\n'),
  );
  return {
    ...overview,
    problems: [...alike.values()]
      .flatMap(joinProblems)
      .toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error')),
    events: overview.events.toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at)),
  };
}

function joinProblems(alike: readonly ReportedProblem[]): readonly ReportedProblem[] {
  const directors = [...new Set(alike.flatMap((problem) => problem.directors ?? []))].toSorted();
  return alike.slice(0, 1).map((first) => ({
    ...first,
    directors: directors.length === 0 ? undefined : directors,
    remedy: first.remedy ?? lookUpReason(first.reason).remedy,
  }));
}
