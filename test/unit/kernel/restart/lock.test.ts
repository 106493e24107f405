import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { errno } from '#netlink';
import { findDirectorOf, findLockHolder, lockDirectory } from '../../../../src/kernel/restart/lock.ts';
import { temporaryFolder } from '../../objects/manifests/temporary-folder.ts';
import { scriptedLibc } from '../netlink/scripted-libc.ts';
import { collectProblems } from '../../../upgrade/state-fixtures.ts';

describe('the lock of a state directory', () => {
  it('admits one process, which can be found', () => {
    using folder = temporaryFolder();
    const { logger, problems } = collectProblems();
    const unlock = lockDirectory(folder.path, 'director', { logger });
    assert.throws(() => lockDirectory(folder.path, 'director', { logger }), { code: 'LVS_LEDGER_LOCKED' });
    assert.equal(findDirectorOf(folder.path), process.pid);
    unlock();
    assert.deepEqual([findDirectorOf(folder.path), problems], [undefined, []]);
  });

  for (const name of ['ENOLCK', 'ENOSYS', 'EBADF'] as const)
    it(`is left out with a warning where flock fails with ${name}`, () => {
      using folder = temporaryFolder();
      const { logger, problems } = collectProblems();
      const { libc, calls } = scriptedLibc({ flock: () => -1, errno: () => errno[name] });
      lockDirectory(folder.path, 'switch', { logger, libc })();
      assert.match(problems.join(), /^the state directory cannot be locked, so a second switch /);
      assert.deepEqual(calls, [`open ${folder.path}`, 'close 10']);
    });

  it('is not confused with the same inode on another device, or with a waiting process', () => {
    const locks = [
      '1: FLOCK  ADVISORY  WRITE 11 00:1a:393219 0 EOF',
      '2: POSIX  ADVISORY  WRITE 12 08:01:393219 0 EOF',
      '3: -> FLOCK  ADVISORY  WRITE 13 08:01:393219 0 EOF',
      '3: FLOCK  ADVISORY  WRITE 14 08:01:393219 0 EOF',
    ].join('\n');
    const files = ['08:01:393219', '08:02:393219', '08:01:39321'];
    assert.deepEqual(
      files.map((file) => findLockHolder(locks, file)),
      [14, undefined, undefined],
    );
  });
});
