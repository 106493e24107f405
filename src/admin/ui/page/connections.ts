/** The connections of the client whose address is in the search field. */
import { h, type ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { ConnectionList } from '#overview';
import { el, section, table } from './elements.ts';
import { joinParts } from './format.ts';
import { fetchJson } from './poll.ts';

/** Each search costs the directors time, so it waits for the end of typing and is repeated only on request. */
const debounceMs = 500;
const timeoutMs = 30_000;

export function ClientConnections({ client }: { readonly client: string }): ComponentChildren {
  const [result, setResult] = useState<ConnectionList | string>('');
  const [searchCount, setSearchCount] = useState(0);
  useEffect(() => {
    const abort = new AbortController();
    const search = async (): Promise<void> => {
      const found = await fetchJson<ConnectionList>(
        `connections.json?client=${encodeURIComponent(client)}`,
        abort.signal,
        timeoutMs,
      );
      if (!abort.signal.aborted) setResult(found);
    };
    setResult('Searching…');
    const timer = setTimeout(() => void search(), debounceMs);
    return () => {
      clearTimeout(timer);
      abort.abort();
    };
  }, [client, searchCount]);
  const searchAgainButton = h(
    'button',
    { class: 'button', onClick: () => setSearchCount(searchCount + 1) },
    'Search again',
  );
  return section(
    `Connections from ${client}`,
    typeof result === 'string' ? el('p.muted', result) : connectionTable(result),
    el('p', searchAgainButton),
  );
}

/** `gaps` say why the result is incomplete, for example because a director did not respond. */
function connectionTable({ connections, gaps }: ConnectionList): ComponentChildren {
  return [
    connections.length === 0
      ? el('p.muted', 'No connection was found.')
      : el(
          'div.card',
          table(connections, [
            ['Client', '', ({ client }) => el('code', client)],
            ['Service', '', ({ virtualService, destination }) => joinParts(virtualService, destination)],
            ['Real server', '', ({ podName, server }) => joinParts(podName, server)],
            ['State', '', ({ state }) => state],
            ['Director', '', ({ director }) => director],
          ]),
        ),
    gaps.map(({ message }) => el('p.note', `Partial: ${message}`)),
  ];
}
