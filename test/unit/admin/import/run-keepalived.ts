import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LabHost } from '../../../lab/host.ts';
import { runCommand } from '../../cli/run-command.ts';
import { compareTables, onClosedHost, readTable, serveImport, type Comparison } from './compare-tables.ts';

/** keepalived adds services in the order of the file, so its table is complete when this last one has its server. */
const lastService = 'virtual_server 198.18.0.2 9 {\n protocol TCP\n real_server 198.18.0.3 9 {\n }\n}\n';
const lastServerInProc = 'C6120003:0009';

const scriptKeywords =
  /\b(misc_path|notify_(?:up|down)|quorum_(?:up|down)|\w*notify_fifo_script|(?:startup|shutdown)_script)\b[^\n}\\]*/g;

/** Starts keepalived's checker process, without VRRP and with /bin/true for every script, and waits for its table. */
export async function startKeepalived(host: LabHost, configuration: string): Promise<void> {
  assert.doesNotMatch(
    configuration,
    /^\s*(?:include|net_namespace)/m,
    'that could lead to scripts or another host',
  );
  const folder = mkdtempSync(join(tmpdir(), 'keepalived-'));
  const file = join(folder, 'keepalived.conf');
  writeFileSync(file, `${configuration.replaceAll(scriptKeywords, '$1 /bin/true ')}\n${lastService}`);
  const files = [
    '--use-file',
    file,
    '--pid',
    join(folder, 'pid'),
    '--checkers_pid',
    join(folder, 'checkers'),
  ];
  const child = host.spawn([
    'keepalived',
    '--dont-fork',
    '--check',
    '--no-syslog',
    '--log-console',
    '--config-id',
    configId,
    ...files,
  ]);
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk) => (log += String(chunk)));
  const isComplete = (): boolean => {
    try {
      return readFileSync(`/proc/${child.pid}/net/ip_vs`, 'utf8').includes(lastServerInProc);
    } catch {
      // keepalived has not loaded the module yet.
      return false;
    }
  };
  for (let waitedMs = 0; !isComplete(); waitedMs += 100) {
    assert.ok(child.exitCode === null && waitedMs < 60_000, `keepalived made no table:\n${log}`);
    await sleep(100);
  }
}

export async function readKeepalivedTable(host: LabHost): Promise<readonly string[]> {
  return (await readTable(host)).filter((line) => !line.includes(' 198.18.0.2:9 '));
}

const configId = 'first';

/** Imports a file, and compares the two tables while all servers are up. */
export async function compareWithKeepalived(
  file: string,
): Promise<Comparison & { readonly notes: string; readonly code: number; readonly entries: number }> {
  const { code, stdout, stderr } = await runCommand(['import', 'keepalived', file, '--config-id', configId]);
  // No server exists, so they count as up only until a probe has timed out.
  const patient = readFileSync(file, 'latin1')
    .replaceAll(/\bconnect_timeout[ \t]+[\d.]+/g, 'connect_timeout 3000')
    .replaceAll(/^[ \t]*alpha\b.*/gm, '');
  const theirs = await onClosedHost(async (host) => {
    await startKeepalived(host, patient);
    return readKeepalivedTable(host);
  });
  return {
    ...compareTables(theirs, await serveImport(stdout), stderr),
    notes: stderr,
    code,
    entries: theirs.length,
  };
}
