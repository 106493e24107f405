import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { it } from 'node:test';
import { writeFiles } from '../../src/l7/switch/haproxy/files.ts';
import { findHaproxy, HaproxyProcess } from '../../src/l7/switch/haproxy/haproxy-process.ts';
import { listHaproxyFiles, listKeepalivedFiles } from '../unit/golden/configurations.ts';
import { temporaryFolder } from '../unit/objects/manifests/temporary-folder.ts';

/** The real programs accept the configurations of test/unit/golden, and refuse them with a wrong word. */

function check(program, ...args) {
  const { status, stdout, stderr } = spawnSync(program, args, { encoding: 'utf8' });
  assert.equal(status, 0, `${stdout}${stderr}`);
  // A warning for each of 10,000 backends would flood HAProxy's log at each reload.
  assert.doesNotMatch(stderr, /\[WARNING\]/);
}

for (const { name, files } of listHaproxyFiles())
  it(`HAProxy accepts ${name}`, () => {
    const write = (configuration) => {
      using folder = temporaryFolder({});
      writeFiles(folder.path, { ...files, configuration }, (file) => check(findHaproxy(), '-c', '-f', file));
    };
    write(files.configuration);
    assert.throws(() => write(`${files.configuration}  nonsense\n`), /nonsense/);
  });

it('takes no amount of warnings for a refusal', () => {
  const warned = '  http-request deny if { req.len gt 1 }\n';
  const backends = Array.from({ length: 10_000 }, (_, index) => `backend b${index}\n  mode http\n${warned}`);
  const frontend = 'frontend f\n  mode http\n  bind 127.0.0.1:1\n';
  using folder = temporaryFolder({ cfg: frontend + backends.join('') });
  const file = join(folder.path, 'cfg');
  assert.equal(spawnSync(findHaproxy(), ['-c', '-f', file]).error?.code, 'ENOBUFS');
  new HaproxyProcess(folder.path, file).check(file);
});

const withInterfaces = 'ip link add eth0 type veth peer name eth1 && exec "$@"';

for (const [name, text] of Object.entries(listKeepalivedFiles()))
  it(`keepalived accepts ${name}`, () => {
    using folder = temporaryFolder({ good: text, bad: `${text}nonsense\n` });
    const test = (file) =>
      check(
        'unshare',
        '--net',
        'sh',
        '-c',
        withInterfaces,
        'sh',
        '/usr/sbin/keepalived',
        '--vrrp',
        '--log-console',
        '--config-test',
        `--use-file=${join(folder.path, file)}`,
      );
    test('good');
    assert.throws(() => test('bad'), /nonsense/);
  });
