import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { runCommand } from '../../cli/run-command.ts';

const folder = mkdtempSync(join(tmpdir(), 'lvs-import-'));
const file = join(folder, 'keepalived.conf');
writeFileSync(
  file,
  `global_defs { notify_fifo /run/fifo }
vrrp_instance one { virtual_ipaddress { 192.0.2.10 } }
virtual_server 192.0.2.10 80 { lb_kind DR
  real_server 192.0.2.20 {} }
`,
);

describe('lvs-operator import', () => {
  after(() => rmSync(folder, { recursive: true }));

  it('--output writes what a director reads, and replaces files only with --overwrite', async () => {
    const output = join(folder, 'etc');
    const args = ['import', 'keepalived', file, '--directors', '192.0.2.1,192.0.2.2', '--output', output];
    assert.equal((await runCommand([...args, '--strict'])).code, 1);
    assert.deepEqual(readdirSync(folder), ['keepalived.conf']);

    const { code, stdout } = await runCommand(args);
    assert.deepEqual([code, stdout], [0, '']);
    const [settings, manifests] = [join(output, 'director.yaml'), join(output, 'manifests')];
    const validated = await runCommand(['validate', '--config', settings, manifests]);
    assert.match(validated.stdout, /^3 objects in 1 file: no errors\n$/);
    assert.match(
      readFileSync(join(manifests, 'imported.yaml'), 'utf8'),
      /^# .*:1: not imported: notify_fifo/,
    );

    writeFileSync(settings, 'edited');
    assert.match((await runCommand(args)).stderr, /director\.yaml exists; add --overwrite/);
    assert.equal(readFileSync(settings, 'utf8'), 'edited');
    assert.equal((await runCommand([...args, '--overwrite'])).code, 0);
    assert.match(readFileSync(settings, 'utf8'), /^kind: DirectorConfiguration$/m);
  });

  const mistakes: [args: string[], code: number, message: RegExp][] = [
    [[], 2, /name a source: keepalived, /],
    [['keepalived'], 2, /name one file, or - for standard input/],
    [['keepalived', join(folder, 'missing')], 1, /^\S+missing:1: /],
    [['keepalived', file, '--to', 'helm'], 2, /--to must be one of files, cluster/],
    [['keepalived', file, '-n', 'Shop'], 2, /--namespace must be/],
    [['keepalived', file, '--directors', '192.0.2.1,'], 1, /--directors must list 1 to 16/],
    [
      ['keepalived', file, '--directors', '192.0.2.1,192.0.2.2', '--to', 'cluster'],
      1,
      /--directors .* nodes/,
    ],
    [['ipvsadm', file, '--config-id', 'a'], 2, /--config-id does not apply to ipvsadm/],
  ];
  for (const [args, status, message] of mistakes) {
    it(`says ${message.source}`, async () => {
      const { code, stdout, stderr } = await runCommand(['import', ...args]);
      assert.deepEqual([code, stdout], [status, '']);
      assert.match(stderr, message);
    });
  }
});
