/** The frame of the page: header, search, notices, and the screen that the URL names. */
import { h, render, type ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { PageView } from '../view.ts';
import { directorsScreen } from './directors-screen.ts';
import { badge, el, icon } from './elements.ts';
import { formatClock, formatCount, formatFigure, joinParts } from './format.ts';
import { handleKey, shortcuts } from './keyboard.ts';
import { usePolledView } from './poll.ts';
import { problemsScreen } from './problems.ts';
import { linkTo, parseRoute, type PageRoute } from './route.ts';
import { serviceScreen } from './service-screen.ts';
import { servicesScreen } from './services-screen.ts';
import { useTheme } from './theme.ts';

/** The limit of notices about data that could not be read (`gaps`). */
const maxGaps = 3;

function App(): ComponentChildren {
  const [route, setRoute] = useState(() => parseRoute(location.hash));
  const { last: lastPoll, failure } = usePolledView(route);
  const [theme, chooseNextTheme] = useTheme();
  const main = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    addEventListener('hashchange', () => setRoute(parseRoute(location.hash)));
    addEventListener('keydown', handleKey);
  }, []);
  // After navigation, the link that had the focus is gone, so the focus moves to the top of the new screen.
  useLayoutEffect(() => {
    if (document.activeElement?.tagName === 'INPUT' || lastPoll === undefined) return;
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [lastPoll && linkTo(lastPoll.route)]);

  const search = (text: string): void => {
    const next = {
      tab: route.tab === 'problems' ? route.tab : undefined,
      layout: route.layout,
      search: text,
    };
    // One search is one step for the back button.
    history[route.search ? 'replaceState' : 'pushState'](null, '', linkTo(next));
    setRoute(next);
  };
  const view = lastPoll?.view;
  const staleness = failure ?? view?.staleness;
  document.title = joinParts(
    staleness
      ? 'Stale'
      : Boolean(view?.totals.problems) && formatCount(view?.totals.problems ?? 0, 'problem'),
    view?.source.name,
    'lvs-operator',
  );
  return [
    el(
      'header',
      h('a', { class: 'brand', href: '#' }, h('img', { src: 'icon.svg', alt: '' }), 'lvs-operator'),
      view &&
        el(
          'span.source',
          joinParts(
            `${view.source.kind} ${view.source.name}`,
            view.source.namespace && `namespace ${view.source.namespace}`,
          ),
        ),
      tabs(view, route),
      searchField(route, search),
      view &&
        (staleness ? badge('warning', 'Stale') : el('span.live', `Live, every ${view.intervalMs / 1000} s`)),
      h(
        'button',
        { class: 'button', onClick: chooseNextTheme, 'aria-label': `Theme: ${theme}` },
        icon('theme'),
        theme,
      ),
    ),
    h('div', { role: 'alert' }, staleness && staleNotice(view, staleness)),
    el('div', view && missingDataNotices(view)),
    h(
      'main',
      { ref: main, tabIndex: -1, class: staleness ? 'stale' : '' },
      lastPoll && screen(lastPoll.view, lastPoll.route),
    ),
    el(
      'footer',
      shortcuts.map(([keys, description]) =>
        el(
          'span',
          keys.split(' ').map((key) => el('kbd', key)),
          description,
        ),
      ),
    ),
  ];
}

function screen(view: PageView, route: PageRoute): ComponentChildren {
  if (route.service !== undefined) return serviceScreen(view, route);
  if (route.tab === 'problems') return problemsScreen(view, route);
  return route.tab === 'directors' ? directorsScreen(view, route) : servicesScreen(view, route);
}

function tabs(view: PageView | undefined, route: PageRoute): ComponentChildren {
  const tab = (name: string | undefined, title: string, count: number | undefined): ComponentChildren =>
    h(
      'a',
      { href: linkTo({ tab: name }), 'aria-current': route.tab === name && 'page' },
      title,
      ' ',
      el(name === 'problems' && count ? 'span.count.bad' : 'span.count', formatFigure(count)),
    );
  return el(
    'nav.tabs',
    tab(undefined, 'Services', view?.totals.services),
    tab('directors', 'Directors', view?.directors.length),
    tab('problems', 'Problems', view?.totals.problems),
  );
}

function searchField(route: PageRoute, search: (text: string) => void): ComponentChildren {
  return el(
    'search',
    icon('search'),
    h('input', {
      type: 'search',
      value: route.search ?? '',
      placeholder: 'Name, address, client or pod',
      'aria-label': 'Search',
      spellcheck: false,
      onInput: (event: Event) => search((event.target as HTMLInputElement).value),
    }),
  );
}

/** The text does not change with the time, because screen readers read each change of an alert. */
function staleNotice(view: PageView | undefined, cause: string): ComponentChildren {
  const ageText =
    view &&
    (view.nowMs - view.readAtMs > view.intervalMs * 2 || view.staleness === undefined
      ? ` This is the state at ${formatClock(view.readAtMs)}.`
      : ' This is the last known state.');
  return el(
    'p.notice.bad',
    badge('error', 'Not live'),
    el('span', cause, ageText, ' The page keeps trying.'),
  );
}

function missingDataNotices({ gaps }: PageView): ComponentChildren {
  const messages = gaps.slice(0, maxGaps).map(({ message }) => message);
  if (gaps.length > maxGaps)
    messages.push(`"lvs-operator status" names ${gaps.length - maxGaps} more missing parts.`);
  return messages.map((message) => el('p.notice.warn', badge('warning', 'Incomplete'), el('span', message)));
}

render(h(App, null), document.body);
