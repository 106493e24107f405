/** Compares, in the lab, the IPVS table of another program with the table of a director that serves the import. */
import { parseAllDocuments } from 'yaml';
import { LabDirector } from '../../../lab/director-process.ts';
import { LabHost, runInLab } from '../../../lab/host.ts';

let hostsSoFar = 0;

/** Runs `use` on a new host whose only route ends in a dummy device, so that foreign addresses are never reached. */
export async function onClosedHost<Result>(use: (host: LabHost) => Promise<Result>): Promise<Result> {
  const host = new LabHost('closed', `closed${process.pid}-${++hostsSoFar}`);
  await runInLab(['ip', 'netns', 'add', host.namespace]);
  try {
    await host.ip([
      'link set lo up',
      'link add void up type dummy',
      'address add 198.18.0.1/32 dev void',
      'address add 2001:2::1/128 dev void nodad',
      'route add default dev void',
      'route add ::/0 dev void',
    ]);
    return await use(host);
  } finally {
    host.killAll();
    await runInLab(['ip', 'netns', 'delete', host.namespace]);
  }
}

/** Returns the sorted lines of `ipvsadm -Sn`. */
export async function readTable(host: LabHost): Promise<readonly string[]> {
  const lines = (await host.check(['ipvsadm', '-Sn'])).split('\n');
  return lines
    .map((line) => line.trim())
    .filter(Boolean)
    .toSorted();
}

/** Returns the output of `import` without its DirectorConfiguration, which names hosts that the lab does not have. */
export function manifestsOf(output: string, { keepsChecks = false } = {}): string {
  const documents = parseAllDocuments(output).filter((one) => one.get('kind') !== 'DirectorConfiguration');
  for (const document of keepsChecks ? [] : documents) document.deleteIn(['spec', 'healthCheck']);
  return documents.map((document) => JSON.stringify(document)).join('\n---\n');
}

/** Returns the table of a director that serves the output of `import` while all servers are up. */
export function serveImport(output: string): Promise<readonly string[]> {
  if (!output.includes('\nkind: VirtualService\n')) return Promise.resolve([]);
  return onClosedHost(async (host) => {
    await new LabDirector(host, { 'imported.yaml': manifestsOf(output) }, ['--listen', 'off']).start();
    return readTable(host);
  });
}

export interface Comparison {
  /** Lines of only one table, after `theirs:` or `ours:`. */
  readonly differences: readonly string[];
  /** The differences for which no note names the VIP, the real server or the firewall mark. */
  readonly unannounced: readonly string[];
}

/** @param notes the standard error of `import` */
export function compareTables(theirs: readonly string[], ours: readonly string[], notes: string): Comparison {
  const differences = [
    ...theirs.filter((line) => !ours.includes(line)).map((line) => `theirs: ${line}`),
    ...ours.filter((line) => !theirs.includes(line)).map((line) => `ours: ${line}`),
  ];
  const named = new Set(notes.split(/[\s",]+/).map((word) => word.replace(/[.:]$/, '')));
  const isAnnounced = (line: string): boolean => {
    const addresses = Array.from(
      line.matchAll(/ \[?([\da-f.:]+?)\]?:\d+(?= |$)/g),
      ([, address = '']) => address,
    );
    // Directors choose their own marks.
    return (
      addresses.some((address) => named.has(address)) || (line.includes(' -f ') && /\bmark\b/.test(notes))
    );
  };
  return { differences, unannounced: differences.filter((line) => !isAnnounced(line)) };
}
