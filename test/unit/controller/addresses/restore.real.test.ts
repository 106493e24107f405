/** The commands of docs/guides/addresses.md and docs/guides/backup.md, as they are written. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { it } from 'node:test';
import { onRealServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

const changeGuide = readFileSync('docs/guides/addresses.md', 'utf8');
const backupGuide = readFileSync('docs/guides/backup.md', 'utf8');

onRealServer(
  'renumbering',
  (environment) => {
    it('gives a VirtualService a new address beside the old one, and then takes the old one away', async () => {
      const rig = new ClusterRig(environment);
      using kubectl = environment.kubectl();
      const patches = [...changeGuide.matchAll(/kubectl patch lvsvs mail --type merge -p '(.*)'/g)].map(
        ([, patch = '']) => patch.replace(/(?<="pool": ")\w+/g, (name) => environment.clusterName(name)),
      );
      assert.equal(patches.length, 2);
      try {
        await rig.pool('old', { addresses: ['192.0.2.10-192.0.2.19'], default: true });
        await rig.pool('new', { addresses: ['198.51.100.10-198.51.100.19'] });
        await rig.start();
        await rig.virtualService('mail');
        await rig.waitFor('mail', 'AddressAssigned', 'True Assigned');
        for (const expected of ['192.0.2.10,198.51.100.10', '198.51.100.10']) {
          const patch = ['patch', 'virtualservice', 'mail', '-n', rig.namespace, '--type', 'merge', '-p'];
          const { status, stderr } = await kubectl([...patch, patches.shift() ?? '']);
          assert.equal(status, 0, stderr);
          await time.until(`it has ${expected}`, async () => (await rig.vips('mail')).join() === expected);
        }
      } finally {
        await rig.close();
      }
    });
  },
  { isShared: true },
);

onRealServer(
  'a backup',
  (environment) => {
    it('brings each VirtualService back to its address on another cluster', async () => {
      const rig = new ClusterRig(environment);
      using kubectl = environment.kubectl();
      try {
        await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.19'], default: true });
        const controller = await rig.start();
        for (const name of ['old', 'web']) {
          await rig.virtualService(name);
          await rig.waitFor(name, 'AddressAssigned', 'True Assigned');
        }
        assert.deepEqual(await rig.vips('web'), ['192.0.2.11']);
        await kubectl(['delete', 'virtualservice', 'old', '-n', rig.namespace]);
        await controller.stop();
        const kinds = 'lvsvip,lvspool,lvspeer,lvspolicy,lvsvs,lvsrs';
        assert.ok(
          backupGuide.includes(
            `kubectl get ${kinds} -A -o yaml > backup.yaml\nkubectl create -f backup.yaml\n`,
          ),
        );
        const backup = await kubectl(['get', kinds, '-A', '-o', 'yaml']);
        assert.equal(backup.status, 0, backup.stderr);
        for (const kind of kinds.split(',')) await kubectl(['delete', kind, '--all', '-A']);
        const restored = await kubectl(['create', '--validate=false', '-f', '-'], backup.stdout);
        assert.equal(restored.status, 0, restored.stderr);
        assert.deepEqual(await rig.vips('web'), []);
        await rig.start();
        await rig.waitFor('web', 'AddressAssigned', 'True Assigned');
        assert.deepEqual(await rig.vips('web'), ['192.0.2.11']);
      } finally {
        await rig.close();
      }
    });
  },
  { isShared: true },
);
