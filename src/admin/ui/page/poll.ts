import { useEffect, useState } from 'preact/hooks';
import type { PageView } from '../view.ts';
import { linkTo, type PageRoute } from './route.ts';

export interface Polled {
  /** The last response, with the route that it belongs to. It stays while requests fail. */
  readonly last?: { readonly view: PageView; readonly route: PageRoute };
  readonly failure?: string;
}

const pollMs = 1000;
const pollTimeoutMs = 8000;

/**
 * Asks the server for the data that the page shows at a route (`PageView`), at once and then every second while the tab
 * is visible.
 */
export function usePolledView(route: PageRoute): Polled {
  const [polled, setPolled] = useState<Polled>({});
  const query = linkTo(route).slice(1);
  useEffect(() => {
    const abort = new AbortController();
    const poll = async (): Promise<void> => {
      const result = await fetchJson<PageView>(`view.json?${query}`, abort.signal, pollTimeoutMs);
      if (abort.signal.aborted) return;
      setPolled((old) =>
        typeof result === 'string' ? { ...old, failure: result } : { last: { view: result, route } },
      );
      // Browsers give a hidden tab no animation frames, so polling pauses there.
      setTimeout(() => requestAnimationFrame(() => void poll()), pollMs);
    };
    void poll();
    return () => abort.abort();
  }, [query]);
  return polled;
}

/** @returns the document, or why there is none */
export async function fetchJson<Document>(
  url: string,
  signal: AbortSignal,
  timeoutMs: number,
): Promise<Document | string> {
  try {
    const response = await fetch(url, {
      signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
    });
    return response.ok ? ((await response.json()) as Document) : await response.text();
  } catch {
    return '"lvs-operator ui" does not respond. Is it still running, and your SSH tunnel too?';
  }
}
