import type { Gap, StatsQuery } from '#overview';
import { askControlSocket, controlSocketFile } from './control-socket.ts';

/** The JSON text of the figures, or why there is none, as the end of a sentence. */
export type StatsAnswer =
  { readonly line: string } | { readonly reason: Gap['reason']; readonly cause: string };

/**
 * Asks the process of a state directory for its live figures.
 * @param relay gets their text in parts as it arrives, which saves memory. `line` is then empty.
 */
export function askStats(
  folder: string,
  stats: StatsQuery,
  relay?: (part: string) => void,
): Promise<StatsAnswer> {
  return ask(folder, JSON.stringify({ stats }), relay);
}

/** The same for a search of connections. @param query the JSON text of a `ConnectionQuery` */
export function askConnections(
  folder: string,
  query: string,
  relay?: (part: string) => void,
): Promise<StatsAnswer> {
  return ask(folder, JSON.stringify({ connections: query }), relay);
}

async function ask(folder: string, question: string, relay?: (part: string) => void): Promise<StatsAnswer> {
  const file = controlSocketFile(folder);
  let isFigures = false;
  const take = (text: string): boolean => {
    isFigures ||= text.startsWith('{"schemaVersion":');
    if (isFigures) relay?.(text);
    return isFigures && relay !== undefined;
  };
  try {
    const line = await askControlSocket(file, question, take);
    if (isFigures) return { line };
    const problem = /^\{"problem":"(.*)"\}$/.exec(line)?.[1] ?? 'its response is unknown';
    // Only a release from before `stats` says this.
    return problem.includes('version')
      ? { reason: 'Unsupported', cause: 'it runs an older version and needs a restart' }
      : { reason: 'NotRunning', cause: problem };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'EACCES') return { reason: 'Forbidden', cause: `only root may use ${file}` };
    if (code === 'ENOENT' || code === 'ECONNREFUSED')
      return { reason: 'NotRunning', cause: `no process listens at ${file}` };
    return { reason: 'NotResponding', cause: message };
  }
}
