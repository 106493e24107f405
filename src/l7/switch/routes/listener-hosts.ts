import { matchingHostPatterns } from '#gateway/pure';

/** Returns the listener with the most specific hostname that matches the host. */
export function listenerOf(host: string, listeners: ReadonlySet<string>): string | undefined {
  return matchingHostPatterns(host).find((pattern) => listeners.has(pattern));
}
