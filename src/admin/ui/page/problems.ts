import { h, type ComponentChildren } from 'preact';
import type { ProblemView, PageView } from '../view.ts';
import { badge, el, pager, toneOf } from './elements.ts';
import { formatAge, formatCount, formatName, formatShortList, isKnownTime, joinParts } from './format.ts';
import { linkTo, type PageRoute } from './route.ts';

/**
 * A strip above the services with the most urgent problems, or else the last events. It always has the height of two
 * lines, so that the services below it do not move.
 */
export function problemStrip(view: PageView, route: PageRoute): ComponentChildren {
  const { items, total } = view.problems;
  const problemsLink = linkTo({ tab: 'problems', search: route.search });
  const head =
    total === 0
      ? badge('Ready', route.search ? 'No problem matches the search' : 'No problems')
      : h(
          'a',
          { href: problemsLink },
          total === 1 ? 'Show the problem' : `Show all ${formatCount(total, 'problem')}`,
        );
  const events = view.events
    .slice(0, 2)
    .map(({ at, object, message }) =>
      el(
        'p.event',
        el('span', `${formatAge(at, view.nowMs)} ago`),
        joinParts(object && formatName(object), message),
      ),
    );
  return h(
    'section',
    { class: 'card problems strip', 'aria-label': 'Problems' },
    total > 0 &&
      el(
        'ul',
        items.map((problem) => problemItem(problem, view.nowMs)),
      ),
    el('div.strip-head', head),
    total === 0 && el('div.strip-events', events),
  );
}

/** The most urgent problems, above everything else. */
export function urgentProblemsSection(view: PageView, route: PageRoute): ComponentChildren {
  const { items, total } = view.problems;
  if (total === 0) return null;
  const problemsLink = linkTo({ tab: 'problems', search: route.search });
  return problemList(
    view,
    total > items.length &&
      h('a', { class: 'more', href: problemsLink }, `Show all ${formatCount(total, 'problem')}`),
  );
}

export function problemsScreen(view: PageView, route: PageRoute): ComponentChildren {
  if (view.problems.total > 0) return [problemList(view), pager(view.problems, route)];
  return el('div.card.empty', route.search ? 'No problem matches the search.' : 'No problem is reported.');
}

function problemList(view: PageView, footer?: ComponentChildren): ComponentChildren {
  const items = view.problems.items.map((problem) => problemItem(problem, view.nowMs));
  return h('section', { class: 'card problems', 'aria-label': 'Problems' }, el('ul', items), footer);
}

function problemItem(problem: ProblemView, nowMs: number): ComponentChildren {
  const { severity, serviceId, reason, message, remedy, location, since, directors = [] } = problem;
  const object = problem.object ?? problem.service;
  const name = object && `${object.kind} ${formatName(object)}`;
  return el(
    `li.${toneOf(severity)}`,
    badge(severity),
    el(
      'div',
      el(
        'p.subject',
        name && (serviceId ? h('a', { href: linkTo({ service: serviceId }) }, name) : el('strong', name)),
        el('code', reason),
        el(
          'span.muted',
          joinParts(
            location,
            directors.length > 0 && `on ${formatShortList(directors, 3)}`,
            isKnownTime(since) && `for ${formatAge(since, nowMs)}`,
          ),
        ),
      ),
      el('p', message),
      remedy && el('p.remedy', el('strong', 'Fix'), ' ', remedy),
    ),
  );
}
