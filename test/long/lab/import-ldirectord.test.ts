/**
 * The import of each sample in Debian's ldirectord package gives the table that ldirectord makes, or says why not.
 * LVS_LDIRECTORD_FILES can name a folder with further files.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { before, it } from 'node:test';
import {
  compareTables,
  onClosedHost,
  readTable,
  serveImport,
} from '../../unit/admin/import/compare-tables.ts';
import { importText } from '../../unit/admin/import/import-text.ts';
import { ldirectordRoot } from '../../lab/example-servers.ts';
import { until } from '../../support/until.ts';
import { runInLab, type LabHost } from '../../lab/host.ts';

before(async () => {
  const lower = `lowerdir=/usr:${resolve(ldirectordRoot)}/usr`;
  const { code, stderr } = await runInLab(['mount', '-t', 'overlay', '-o', lower, 'none', '/usr']);
  assert.equal(code, 0, stderr);
});

/** ldirectord enables servers in the order of the file, so its table is complete when this one is there. */
const lastService = 'readdquiescent=yes\nvirtual=198.18.0.2:9\n\treal=198.18.0.3:9 gate\n\tquiescent=no\n';
/** Lines that would run a program, send mail or write a file. */
const sideEffects =
  /^[ \t]*(?:callback|execute|\w*command|emailalert\w*|smtp|logfile|monitorfile|maintenancedir)\s*=.*/gm;

/** Lets all servers count as up, unchecked. @returns undefined if ldirectord rejects the file */
async function runLdirectord(host: LabHost, text: string): Promise<readonly string[] | undefined> {
  const file = join(mkdtempSync(join(tmpdir(), 'ldirectord-')), `${host.namespace}.cf`);
  const unchecked = `${text.replaceAll(sideEffects, '#')}\n${lastService}`
    .replaceAll(/^[ \t]+checktype\s*=.*/gm, '#')
    .replaceAll(/^virtual.*/gm, '$&\n\tchecktype=on');
  writeFileSync(file, unchecked);
  const child = host.spawn(['ldirectord', '--debug', file, 'start']);
  let log = '';
  let hasEnded = false;
  child.on('close', () => (hasEnded = true));
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (bytes) => (log += String(bytes)));
  await until(
    'ldirectord has made its table',
    () => hasEnded || log.includes('Added real server: 198.18.0.3:9'),
    { timeoutMs: 600_000 },
  );
  if (child.exitCode === null)
    return (await readTable(host)).filter((line) => !line.includes(' 198.18.0.2:9 '));
  assert.match(log, /Error \[\d+\] reading file/);
  return undefined;
}

/**
 * The sample file has one virtual service in use, and the others in comments. To save starts, those that ldirectord accepts
 * run together, each with a VIP of its own. Three have unknown host names. The one for SIP is left out: it has
 * two colons before a port, which the import rejects and ldirectord misreads.
 */
function listSamples(): (readonly [name: string, text: string])[] {
  const text = readFileSync(`${ldirectordRoot}/usr/share/doc/ldirectord/examples/ldirectord.cf`, 'utf8');
  const sections = Array.from(text.matchAll(/^#virtual.*\n(?:#[ \t].*\n)+/gm), ([section], index) =>
    section
      .replaceAll(/^#/gm, '')
      .replace(/^virtual\s*=\s*[\d.]+:/, `virtual=203.0.113.${index + 1}:`)
      .replace(/^virtual6=\[.*\]/, `virtual6=[2001:db8:f::${index + 1}]`),
  );
  const broken = sections.filter((section) => section.includes('real=sql'));
  const valid = sections.filter((section) => !/real=(?:sql|[\d.]+::)/.test(section));
  assert.ok(valid.length > 10);
  return [
    ['the sample file', text],
    [`${valid.length} samples in its comments`, valid.join('\n')],
    ...broken.map((section) => [section.slice(0, section.indexOf('\n')), section] as const),
  ];
}

const folder = process.env['LVS_LDIRECTORD_FILES'];
const further =
  folder === undefined
    ? []
    : readdirSync(folder).map((name) => [name, readFileSync(join(folder, name), 'utf8')] as const);

for (const [name, text] of [...listSamples(), ...further]) {
  it(name, async () => {
    const { code, stdout, stderr } = await importText('ldirectord', text);
    const theirs = await onClosedHost((host) => runLdirectord(host, text));
    if (theirs === undefined) {
      console.log(`${name}: ldirectord rejects it\n${stderr}`);
      assert.doesNotMatch(stderr, /no differences/);
      return;
    }
    // A file from which nothing can be imported ends with status 1 too.
    assert.ok(code === 0 || stderr.includes('nothing to import'), stderr);
    const { differences, unannounced } = compareTables(theirs, await serveImport(stdout), stderr);
    console.log(
      `${name}: ${theirs.length} entries, ${differences.length} differ\n${differences.join('\n')}\n${stderr}`,
    );
    assert.deepEqual(unannounced, []);
  });
}
