import { matchingHostPatterns } from '#gateway/pure';

/** Returns the most specific of the listeners' hostnames that matches the host. */
export function findListenerHostname(host: string, listeners: ReadonlySet<string>): string | undefined {
  return matchingHostPatterns(host).find((pattern) => listeners.has(pattern));
}
