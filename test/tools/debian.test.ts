/** The folder mirror has one package from dpkg-deb, and an index that GnuPG has signed with two throwaway keys. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, it } from 'node:test';
import { parseIndex, readField, resolvePackages } from '../../tools/debian/package-index.ts';
import { releaseKeys } from '../../tools/debian/signature.ts';
import { provideUnpacked } from '../../tools/debian/unpack.ts';

const key = 'D3C7AE3A9A9AEECDA777DCF2761D8351D48136BB960E66D22FFDC2FD65462BBE';

/** @param edits change the text of a file, or return a status in its place */
async function startMirror(test, edits = {}) {
  const server = createServer(({ url }, response) => {
    if (!url.startsWith('/moved/')) return void response.writeHead(302, { location: `/moved${url}` }).end();
    const name = path.basename(url);
    const text = readFileSync(path.join(import.meta.dirname, 'mirror', name), 'latin1');
    const sent = edits[name]?.(text) ?? text;
    if (typeof sent === 'number') response.writeHead(sent).end();
    else response.end(sent, 'latin1');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const LVS_DEBIAN_MIRROR = `http://user:secret@127.0.0.1:${server.address().port}/debian/`;
  test.mock.property(process, 'env', { ...process.env, LVS_DEBIAN_MIRROR, no_proxy: '*' });
  const folder = mkdtempSync(path.join(tmpdir(), 'unpacked-'));
  test.after(() => (server.close(), rmSync(folder, { recursive: true })));
  const unpack = (more = {}) =>
    provideUnpacked(`${folder}/root`, { suite: 'sample', key, packages: ['hello'], ...more }, () => {});
  return { folder, unpack };
}

describe('unpacking from a Debian mirror', () => {
  it('outlasts a failed request, and leaves no set-user-ID bit and no link to the host', async (test) => {
    const failures = [503];
    const { folder, unpack } = await startMirror(test, { 'hello.deb': () => failures.pop() });
    await unpack();
    assert.equal(readFileSync(`${folder}/root/usr/bin/link`, 'utf8'), 'hello\n');
    assert.equal(readlinkSync(`${folder}/root/usr/bin/link`), '../../bin/hello');
    assert.equal(statSync(`${folder}/root/usr/bin/hello`).mode & 0o7777, 0o755);
  });

  it('removes what an interrupted run has left', async (test) => {
    const { folder, unpack } = await startMirror(test);
    for (const pid of [process.pid, 2 ** 23])
      mkdirSync(`${folder}/root-partial-${pid}/bin`, { recursive: true });
    await unpack();
    assert.deepEqual(readdirSync(folder), ['root']);
  });

  const unsigned = /lacks a valid signature of Debian\. Set LVS_DEBIAN_MIRROR/;
  for (const [what, edits, message, more] of [
    ['a changed release', { InRelease: (text) => text.replace('SHA256:', 'SHA256:\n x') }, unsigned],
    ['text before the signed part', { InRelease: (text) => `Codename: sample\n${text}` }, unsigned],
    ['a signature that is cut off', { InRelease: (text) => text.slice(0, -120) }, unsigned],
    ['a login page', { InRelease: () => '<html>' }, unsigned],
    ['the signature of another key', {}, unsigned, { key: releaseKeys.bookworm }],
    ['another release of the same key', {}, unsigned, { suite: 'other' }],
    ['a changed index', { 'Packages.xz': (text) => `${text}\0\0\0\0` }, /Packages\.xz .* checksum/],
    ['a changed package', { 'hello.deb': (text) => `${text}\n` }, /hello\.deb .* checksum/],
    ['a missing package', { 'hello.deb': () => 404 }, /hello\.deb cannot be downloaded \(status 404\)/],
  ] as const)
    it(`refuses ${what}, and keeps nothing`, async (test) => {
      const { folder, unpack } = await startMirror(test, edits);
      await assert.rejects(
        unpack(more),
        (error) => message.test(error.message) && !error.message.includes('secret'),
      );
      assert.deepEqual(readdirSync(folder), []);
    });
});

describe('the dependencies of a package', () => {
  const index = parseIndex(
    [
      'Package: a\nPre-Depends: b (>= 1:2)\nDepends: gone | c:any | d, awk\nRecommends: d',
      'Package: b\nDepends: a',
      'Package: c',
      'Package: d',
      'Package: mawk\nProvides: awk (= 1)',
    ].join('\n\n'),
  );
  const resolve = (names, without) =>
    resolvePackages(index, names, without)
      .map((record) => readField(record, 'Package'))
      .join();

  it('follow circles, alternatives and virtual packages', () => assert.equal(resolve(['a']), 'a,b,c,mawk'));
  it('leave out what is present', () => assert.equal(resolve(['a', 'd'], ['mawk']), 'a,d,b'));
  it('must exist', () => assert.throws(() => resolve(['gone']), /no package gone/));
});
