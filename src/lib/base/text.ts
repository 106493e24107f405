/** Compares by code unit, so that a sort order does not depend on the host's locale. */
export function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** `1 file`, `2 files` */
export function formatCount(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** `10,000` */
export function formatNumber(count: number): string {
  return String(count).replaceAll(/\B(?=(\d{3})+$)/g, ',');
}

/** Joins the first `max` names and counts the rest: `a, b, c and 2 more`. */
export function formatShortList(names: readonly string[], max: number): string {
  const rest = names.length > max ? ` and ${formatNumber(names.length - max)} more` : '';
  return names.slice(0, max).join(', ') + rest;
}

/**
 * Writes a real server for people. IPVS stores port 0 for a server that gets each client on the port that the client has
 * used, as with grouped ports. Such a server is shown by its address alone.
 * @param server `IP:PORT`, `[IP]:PORT` or an address
 */
export function withoutZeroPort(server: string): string {
  return server.replace(/^(?:\[(.+)\]|([^:]+)):0$/, '$1$2');
}

/** Returns a sentence that names drained servers, with a space before it, or nothing if there are none. */
export function formatDrainedNote(servers: readonly string[]): string {
  const names = [...new Set(servers)].toSorted();
  if (names.length === 0) return '';
  return ` ${formatShortList(names, 3)} ${names.length === 1 ? 'is' : 'are'} drained.`;
}
