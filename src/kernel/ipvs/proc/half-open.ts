/** Connection counts in a sample of the connection table. Persistence entries are not counted. */
export interface HalfOpenCount {
  readonly connections: number;
  /** TCP connections that the client has not acknowledged yet (SYN_RECV, `tcp_states` of ip_vs_proto_tcp.c). */
  readonly halfOpen: number;
}

/**
 * Counts half-open connections.
 * @param text the beginning of /proc/net/ip_vs_conn. The last line may be cut off.
 */
export function countHalfOpen(text: Uint8Array): HalfOpenCount {
  let connections = 0;
  let halfOpen = 0;
  // The file has one heading.
  const lines = Buffer.from(text).toString('latin1').split('\n').slice(1, -1);
  for (const line of lines) {
    const [, , clientPort, , , , , state] = line.split(/\s+/);
    // A persistence entry stands for all ports of a client.
    if (clientPort === '0000') continue;
    connections++;
    if (state === 'SYN_RECV') halfOpen++;
  }
  return { connections, halfOpen };
}

/**
 * Returns how many connections IPVS has created in this network namespace in total.
 * @param text the content of /proc/net/ip_vs_stats: two lines of headings, then hexadecimal totals.
 */
export function readTotalConnections(text: string): number {
  return Number.parseInt(/^ *([\dA-F]{1,16})\s/i.exec(text.split('\n')[2] ?? '')?.[1] ?? '0', 16);
}
