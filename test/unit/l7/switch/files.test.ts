import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'node:test';
import {
  checkStateDirectory,
  currentFolder,
  switchFolderOf,
  writeFiles,
} from '../../../../src/l7/switch/haproxy/files.ts';

it('authorities stay as long as the configuration names them', () => {
  const folder = mkdtempSync(join(tmpdir(), 'switch-'));
  mkdirSync(switchFolderOf(folder), { recursive: true });
  const none = new Map<string, string>();
  const write = (configuration: string, caCertificates: ReadonlyMap<string, string>) =>
    writeFiles(
      folder,
      {
        configuration,
        caCertificates,
        certificateLists: none,
        sessionKeys: none,
        certificates: none,
        routeMapEntries: [],
        allocations: [],
        description: [],
      },
      () => {},
    );
  const old = '  default-server ssl ca-file authorities/old.pem\n';
  write(old, new Map([['authorities/old.pem', 'OLD']]));
  write(
    `${old}  default-server ssl ca-file authorities/new.pem\n`,
    new Map([['authorities/new.pem', 'NEW']]),
  );
  const read = (file: string) => readFileSync(join(currentFolder(folder), 'authorities', file), 'utf8');
  assert.deepEqual([read('old.pem'), read('new.pem')], ['OLD', 'NEW']);
  write('', none);
  assert.throws(() => read('old.pem'), /ENOENT/);
  rmSync(folder, { recursive: true });
});

it('a state directory may be relative, and one that HAProxy cannot name is refused in words', () => {
  assert.equal(switchFolderOf('state'), join(process.cwd(), 'state/switch'));
  for (const path of ['/my state', '/a,b', `/${'x'.repeat(69)}`])
    assert.throws(() => checkStateDirectory(path), /cannot have its sockets/);
});

it('a state directory is created, or refused with advice', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'switch-'));
  context.after(() => rmSync(folder, { recursive: true }));
  checkStateDirectory(join(folder, 'new'));
  assert.equal(statSync(switchFolderOf(join(folder, 'new'))).mode & 0o777, 0o700);
  writeFileSync(join(folder, 'file'), '');
  assert.throws(() => checkStateDirectory(join(folder, 'file')), {
    code: 'LVS_SWITCH_UNAVAILABLE',
    message: /cannot use the state directory .*file \(ENOTDIR\)/,
  });
});

it('a state directory from a backup that followed links can be written', () => {
  const folder = mkdtempSync(join(tmpdir(), 'switch-'));
  mkdirSync(join(currentFolder(folder), 'certificates.d'), { recursive: true });
  const none = new Map();
  const files = {
    certificateLists: none,
    sessionKeys: none,
    certificates: none,
    routeMapEntries: [],
    description: [],
  };
  writeFiles(folder, { ...files, caCertificates: none, allocations: [], configuration: 'new' }, () => {});
  assert.equal(readFileSync(join(currentFolder(folder), 'haproxy.cfg'), 'utf8'), 'new');
  rmSync(folder, { recursive: true });
});
