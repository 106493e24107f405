import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { NetworkMounts } from '../../../../src/objects/manifests/network-mounts.ts';
import { scanFolder } from '../../../../src/objects/manifests/scan-folder.ts';
import { serviceYaml, temporaryFolder } from './temporary-folder.ts';

const mountInfo = (path: string, type: string): string =>
  `22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw
98 22 0:51 / ${path.replaceAll(' ', '\\040')} rw,relatime shared:2 - ${type} server:/export rw,vers=4.2`;

describe('a link into a network file system, whose server may be gone', () => {
  it('is refused without a look at what it leads to, and all else is read', () => {
    using elsewhere = temporaryFolder({
      'my share/b.yaml': serviceYaml('b'),
      'local/c.yaml': serviceYaml('c'),
    });
    using folder = temporaryFolder({ 'a.yaml': serviceYaml('a') });
    const share = join(elsewhere.path, 'my share');
    symlinkSync(join(share, 'b.yaml'), join(folder.path, 'b.yaml'));
    symlinkSync(share, join(folder.path, 'whole'));
    symlinkSync('whole/b.yaml', join(folder.path, 'indirect.yaml'));
    symlinkSync(join(elsewhere.path, 'local'), join(folder.path, 'local'));
    const { files, problems } = scanFolder(folder.path, new NetworkMounts(mountInfo(share, 'nfs4')));
    const names = (list: readonly { readonly path: string }[]) =>
      list.map(({ path }) => path.slice(folder.path.length + 1)).toSorted();
    assert.deepEqual(names(files), ['a.yaml', 'local/c.yaml']);
    assert.deepEqual(names(problems), ['b.yaml', 'indirect.yaml', 'whole']);
    assert.match(problems[0]?.message ?? '', /network file system at .*my share \(nfs4\).*copy it here/);
  });

  it('is followed if the folder itself is in that file system', () => {
    using share = temporaryFolder({ 'manifests/a.yaml': serviceYaml('a'), 'b.yaml': serviceYaml('b') });
    symlinkSync('../b.yaml', join(share.path, 'manifests/b.yaml'));
    const mounts = new NetworkMounts(mountInfo(share.path, 'nfs'));
    const { files, problems } = scanFolder(join(share.path, 'manifests'), mounts);
    assert.equal(files.length, 2);
    assert.deepEqual(problems, []);
  });

  it('is no link into a disk, or in a circle', () => {
    using folder = temporaryFolder({});
    symlinkSync('b', join(folder.path, 'a'));
    symlinkSync('a', join(folder.path, 'b'));
    assert.equal(new NetworkMounts(mountInfo(folder.path, 'xfs')).find(folder.path), undefined);
    assert.equal(new NetworkMounts(mountInfo('/elsewhere', 'nfs')).find(join(folder.path, 'a')), undefined);
  });
});
