import { h, type ComponentChildren } from 'preact';
import type { ProblemView, PageView } from '../view.ts';
import { badge, el, pager, toneOf } from './elements.ts';
import {
  formatAge,
  formatCount,
  formatFigure,
  formatName,
  formatShortList,
  isKnownTime,
  joinParts,
} from './format.ts';
import { linkTo, type PageRoute } from './route.ts';

/**
 * A strip above the services with the most urgent problems, or else the last events. It always has the height of two
 * lines, so that the services below it do not move.
 */
export function problemStrip(view: PageView, route: PageRoute): ComponentChildren {
  const { total } = view.problems;
  const problemsLink = linkTo({ tab: 'problems', search: route.search });
  const head =
    total === 0
      ? badge('Ready', route.search ? 'No problem matches the search' : 'No problems')
      : h('a', { href: problemsLink }, describeLink(view));
  // Each director reports the same change of a server.
  const eventsByText = Map.groupBy(view.events, ({ service, object = service, message }) =>
    joinParts(object && formatName(object), message),
  );
  const events = [...eventsByText]
    .slice(0, 2)
    .map(([text, [newest]]) =>
      el('p.event', el('span', newest && `${formatAge(newest.at, view.nowMs)} ago`), text),
    );
  return h(
    'section',
    { class: 'card problems strip', 'aria-label': 'Problems' },
    total > 0 && causeList(view),
    el('div.strip-head', head),
    total === 0 && el('div.strip-events', events),
  );
}

/** The most urgent problems, above everything else. */
export function urgentProblemsSection(view: PageView, route: PageRoute): ComponentChildren {
  const { items, total } = view.problems;
  if (total === 0) return null;
  const problemsLink = linkTo({ tab: 'problems', search: route.search });
  const hasMore = total > items.length || items.some(({ omittedCount }) => omittedCount > 0);
  return problemList(view, hasMore && h('a', { class: 'more', href: problemsLink }, describeLink(view)));
}

export function problemsScreen(view: PageView, route: PageRoute): ComponentChildren {
  if (view.problems.total > 0) return [problemList(view), pager(view.problems, route)];
  return el('div.card.empty', route.search ? 'No problem matches the search.' : 'No problem is reported.');
}

function describeLink({ problems: { causeCount } }: PageView): string {
  return causeCount === 1 ? 'Show the problem' : `Show all ${formatCount(causeCount, 'problem')}`;
}

function problemList(view: PageView, footer?: ComponentChildren): ComponentChildren {
  return h('section', { class: 'card problems', 'aria-label': 'Problems' }, causeList(view), footer);
}

/** Lists each cause once, as `status` does. Within a cause, each message and each remedy appears once. */
function causeList({ problems, nowMs }: PageView): ComponentChildren {
  const causes = [...Map.groupBy(problems.items, ({ cause }) => cause.reason).values()];
  return el(
    'ul',
    causes.map((members) => {
      const severity = members[0]?.cause.severity ?? 'error';
      const byMessage = Map.groupBy(members, ({ message }) => message);
      const remedies = new Set(members.flatMap(({ remedy }) => remedy ?? []));
      return el(
        `li.${toneOf(severity)}`,
        badge(severity),
        el(
          'div',
          [...byMessage].map(([message, sameMessage]) => [
            sameMessage.map((problem) => subjectLine(problem, nowMs)),
            el('p', message),
          ]),
          [...remedies].map((remedy) => el('p.remedy', el('strong', 'Fix'), ' ', remedy)),
        ),
      );
    }),
  );
}

function subjectLine(problem: ProblemView, nowMs: number): ComponentChildren {
  const { serviceId, reason, location, since, omittedCount, directors = [] } = problem;
  const object = problem.object ?? problem.service;
  const name = object && `${object.kind} ${formatName(object)}`;
  return el(
    'p.subject',
    name && (serviceId ? h('a', { href: linkTo({ service: serviceId }) }, name) : el('strong', name)),
    el('code', reason),
    el(
      'span.muted',
      joinParts(
        location,
        directors.length > 0 && `on ${formatShortList(directors, 3)}`,
        isKnownTime(since) && `for ${formatAge(since, nowMs)}`,
        omittedCount > 0 && `and ${formatFigure(omittedCount)} more`,
      ),
    ),
  );
}
