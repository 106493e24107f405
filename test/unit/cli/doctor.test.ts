/** What `doctor` finds on any host. test/kernel/doctor.test.ts has the faults of the host itself. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { modulesOfBackend } from '../../../src/admin/doctor/check-iptables.ts';
import { readText } from '#runtime';
import { checkBirdVersion } from '../../../src/admin/doctor/check-bgp.ts';
import { checkRelease } from '../../../src/admin/doctor/check-kernel.ts';
import type { CheckResult } from '#doctor';
import { formatConfiguration } from '../../lab/manifests.ts';
import { serviceYaml, temporaryFolder } from '../objects/manifests/temporary-folder.ts';
import { runCommand } from './run-command.ts';

describe('doctor', () => {
  it('reports wrong files with their remedies, goes on, and creates nothing', async () => {
    using folder = temporaryFolder({
      'director.yaml': formatConfiguration({ netfilter: 'Neither' }),
      'manifests/web.yaml': serviceYaml('web', 'fastest'),
    });
    const [config = '', manifests = '', state = ''] = ['director.yaml', 'manifests', 'new/state'].map(
      (name) => path.join(folder.path, name),
    );
    const flags = ['--config', config, '--manifests', manifests, '--state-dir', state];
    const { code, stdout, stderr } = await runCommand(['doctor', '-o', 'json', ...flags]);
    assert.deepEqual([code, stderr, existsSync(path.dirname(state))], [1, '', false]);
    const { errors, findings } = JSON.parse(stdout) as { errors: number; findings: CheckResult[] };
    assert.equal(errors, findings.filter(({ status }) => status === 'error').length);
    for (const finding of findings)
      assert.ok(finding.status === 'ok' || /\.$|:\n {2}/.test(finding.remedy), finding.check);
    assert.equal(findings.at(-1)?.check, 'conflicts');
    const [first, second, third] = findings.map(
      ({ status, check, message }) => `${status} ${check} ${message}`,
    );
    assert.match(first ?? '', /^error configuration \S+director\.yaml:1:\d+: netfilter/);
    assert.match(second ?? '', /^error manifests .* 1 error\. The first is \S+web\.yaml:6:/);
    assert.match(third ?? '', /^ok state .* can be created/);
  });

  it('prints a line for each finding, and the counts', async () => {
    using folder = temporaryFolder({ 'director.yaml': formatConfiguration({ failover: {} }) });
    const file = path.join(folder.path, 'director.yaml');
    const flags = ['--config', file, '--manifests', `${folder.path}/none`, '--state-dir', `${file}/state`];
    const { code, stdout } = await runCommand(['doctor', ...flags]);
    assert.equal(code, 1);
    assert.match(stdout, /^error +manifests +\S+ does not exist/m);
    assert.match(stdout, /^error +state +\S+ is not a directory\.\n +Remedy: Name another directory/m);
    assert.match(stdout, /^error +failover +failover\.directors is missing/m);
    assert.match(stdout, /\n\n\d+ errors, \d+ warnings?, \d+ skipped\n$/);
  });

  it('asks for BIRD only if a BGPPeer selects this host', async () => {
    using folder = temporaryFolder({
      'director.yaml': formatConfiguration({}),
      'manifests/peer.yaml': `apiVersion: networking.lvs-operator.io/v1alpha1\nkind: BGPPeer\nmetadata: { name: r }
spec: { address: 192.0.2.254, asn: 1, localASN: 2, nodeSelector: { matchLabels: { rack: b } } }\n`,
    });
    const flags = ['--config', `${folder.path}/director.yaml`, '--manifests', `${folder.path}/manifests`];
    const { stdout } = await runCommand(['doctor', ...flags, '--state-dir', `${folder.path}/state`]);
    assert.match(stdout, /^ok +manifests /m);
    assert.match(stdout, /^ok +bgp +No BGPPeer selects this host/m);
  });

  it('compares the versions of BIRD as numbers', () => {
    assert.deepEqual(
      ['1.6.8', '2.0.9', '2.0.10', '2.13', '2.17.1', '3.1.0', '4.0', undefined].map(
        (one) => checkBirdVersion(one).status,
      ),
      ['error', 'error', 'ok', 'ok', 'ok', 'ok', 'warning', 'warning'],
    );
  });

  it('asks only for modules that the manual lists', () => {
    const page = readText('docs/reference/platforms.md') ?? '';
    assert.deepEqual(
      Object.values(modulesOfBackend)
        .flat()
        .filter((name) => !page.includes(`\`${name}\``)),
      [],
    );
  });

  it('refuses an unknown format', async () => {
    const { code, stderr } = await runCommand(['doctor', '-o', 'yaml']);
    assert.equal(code, 2);
    assert.match(stderr, /--output must be one of text, json/);
  });

  it('compares kernel versions as numbers', () => {
    const releases = [
      '4.18.0-553.el8.x86_64',
      '5.8.18',
      '5.9-rc1',
      '5.14.0-427.el9',
      '6.1.0-18-amd64',
      '10.0',
    ];
    assert.deepEqual(
      releases.map((release) => checkRelease(release).status),
      ['warning', 'warning', 'ok', 'ok', 'ok', 'ok'],
    );
  });
});
