/** A system whose apt knows no Debian mirror, as on Ubuntu. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';
import { listMirrors } from '../../tools/debian/mirror.ts';
import { run } from '../../tools/run.ts';

const makeRepository = `
mkdir -p bin package/DEBIAN
# It hides an installed one.
install /dev/null bin/debootstrap
printf '#!/bin/sh\\nDEF_MIRROR="http://mirror.test/debian"\\n' >package/debootstrap
printf 'Package: debootstrap\\nVersion: 99\\nArchitecture: all\\n' | tee Packages >package/DEBIAN/control
dpkg-deb --build package a.deb
printf 'Filename: a.deb\\nSize: %s\\nSHA256: %.64s\\n' "$(stat -c %s a.deb)" "$(sha256sum a.deb)" >>Packages
echo "deb [trusted=yes] copy:$PWD ./" >sources.list
printf 'Dir::Etc::SourceList "%s/sources.list"; Dir::Etc::SourceParts "/dev/null";' "$PWD" >apt.conf
chmod -R a+rX .`;

test('the mirror comes from the package debootstrap, or apt says why not', (context) => {
  const folder = mkdtempSync(path.join(tmpdir(), 'apt-'));
  context.after(() => rmSync(folder, { recursive: true }));
  run(['sh', '-ec', makeRepository], folder);
  const PATH = `${folder}/bin:${process.env['PATH']}`;
  Object.assign(process.env, { PATH, APT_CONFIG: `${folder}/apt.conf`, LVS_DEBIAN_MIRROR: '' });
  assert.deepEqual([...listMirrors(assert.fail)], ['http://mirror.test/debian']);

  rmSync(`${folder}/a.deb`);
  const problems: string[] = [];
  assert.deepEqual([...listMirrors((problem) => problems.push(problem))], []);
  assert.match(problems[0], /^apt-get could not provide debootstrap/);
});
