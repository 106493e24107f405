/** Only root can give a file away, so this replaces `lstatSync`, and runs alone in its process. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { after, it, mock } from 'node:test';
import { findUntrustedWriteAccess, findScriptProblem } from '../../../../src/lib/runtime/script.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';

const [director, runner, stranger, staff] = [41_001, 41_002, 41_003, 50];

const temporary = temporaryFolder({ 'bin/check': '' });
after(() => temporary[Symbol.dispose]());
const file = fs.realpathSync(join(temporary.path, 'bin/check'));
const folder = dirname(file);
const link = join(dirname(folder), 'link');
fs.chmodSync(file, 0o755);
fs.symlinkSync(file, link);

type Rights = Partial<Pick<fs.Stats, 'uid' | 'gid' | 'mode'>>;
/** Every other path belongs to root, with mode 755. */
let rights: Readonly<Record<string, Rights>> = {};
const { lstatSync } = fs;
mock.method(process, 'geteuid', () => director);
mock.method(fs, 'lstatSync', (path: string) => {
  const stats = lstatSync(path);
  const { uid = 0, gid = 0, mode = 0o755 } = rights[path] ?? {};
  return Object.assign(stats, { uid, gid, mode: (stats.mode & fs.constants.S_IFMT) | mode });
});
syncBuiltinESMExports();

const writable = 'others can write PATH';
const foreign = `PATH belongs to user ${stranger}`;
const table: [what: string, paths: string[], rights: Rights, why?: string][] = [
  ['what a group can write', [file, folder, '/'], { gid: staff, mode: 0o775 }, writable],
  ['what a group can only read', [file, folder], { gid: staff }],
  ['what the group of root can write', [file, folder], { mode: 0o775 }],
  ['what everyone can write', [file, folder], { gid: staff, mode: 0o757 }, writable],
  ['what everyone can write, in the group of root', [file, folder], { mode: 0o757 }, writable],
  ['a sticky folder', [folder], { gid: staff, mode: 0o1777 }],
  ['an open folder with the set-ID bits', [folder], { mode: 0o6777 }, writable],
  ['an open file with the sticky bit', [file], { mode: 0o1777 }, writable],
  ['the sticky folder of another user', [folder], { uid: stranger, mode: 0o1777 }, foreign],
  ['what another user owns', [file, folder, link], { uid: stranger }, foreign],
  ['what the user of the script owns', [file, folder, link], { uid: runner }],
  ['what the user of the director owns', [file, folder, link], { uid: director }],
  ['a link, whose mode means nothing', [link], { mode: 0o777 }],
];
for (const [what, paths, given, why] of table)
  it(`the path of a script ${why === undefined ? 'may' : 'must not'} have ${what}`, () => {
    for (const path of paths) {
      rights = { [path]: given };
      assert.equal(
        findScriptProblem({ name: 'check', command: [link], user: String(runner) }),
        why && `is refused, because ${why.replace('PATH', path)}`,
      );
    }
  });

it('follows 40 links, as the kernel does', () => {
  rights = {};
  for (let hop = 1; hop <= 41; hop++) fs.symlinkSync(hop === 1 ? 'check' : `${hop - 1}`, `${folder}/${hop}`);
  assert.equal(findUntrustedWriteAccess(`${folder}/40`), undefined);
  assert.match(findUntrustedWriteAccess(`${folder}/41`) ?? '', /loop of links/);
});
