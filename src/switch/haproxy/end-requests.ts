import { askWorker, listWorkers } from './workers.ts';

/**
 * Ends the requests and connections that some servers still have, also those of workers with an earlier configuration. Clients
 * see a broken connection.
 * @param master the socket of the master
 * @param servers as `198.51.100.11:8080`
 * @returns how many there were
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export async function endRequests(master: string, servers: ReadonlySet<string>): Promise<number> {
  // HAProxy writes IPv6 addresses without brackets.
  const addresses = new Set([...servers].map((server) => server.replaceAll(/[[\]]/g, '')));
  let count = 0;
  for (const worker of await listWorkers(master)) {
    const shown = await askWorker(master, worker, 'show sess all');
    for (const session of findSessions(shown, addresses)) {
      await askWorker(master, worker, `shutdown session ${session}`);
      count++;
    }
  }
  return count;
}

/** A slot may have another server by now, so the address of the connection counts. */
function findSessions(shown: string, addresses: ReadonlySet<string>): readonly string[] {
  return shown.split(/\n(?=0x)/).flatMap((session) => {
    const address = /^ {2}server=.* addr=(\S+)$/m.exec(session)?.[1];
    const id = /^0x[0-9a-f]+/.exec(session)?.[0];
    return id !== undefined && address !== undefined && addresses.has(address) ? [id] : [];
  });
}
