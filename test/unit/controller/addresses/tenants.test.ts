/** What tenants do to their own objects at any time, while others wait for their addresses. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { readVirtualServiceStatus } from '#api';
import { virtualServiceType } from '#cluster';
import { isKubeError, type ResourceType } from '#kube';
import { onEveryServer } from '../../../apiserver/environment.ts';
import { time } from '../../lib/kube/own-time.ts';
import { virtualServiceObject } from '../../../support/objects.ts';
import { ClusterRig } from '../cluster-rig.ts';

const namespaceType: ResourceType = {
  group: '',
  version: 'v1',
  plural: 'namespaces',
  kind: 'Namespace',
  isNamespaced: false,
};

onEveryServer('an address of a tenant', (environment) => {
  const tenant = { 'example.org/tenant': 'yes' };
  const ips = ['192.0.2.10', '192.0.2.11'];
  let rig: ClusterRig;
  let teams: readonly string[];

  const create = (namespace: string, name: string, ip?: string) =>
    rig.client.create(
      virtualServiceType,
      virtualServiceObject(name, ip === undefined ? {} : { addresses: [{ ip }] }, { namespace }),
    );
  /** As `kubectl replace --force` does it. */
  const replace = async (namespace: string, name: string): Promise<void> => {
    const { metadata } = await rig.client.get(virtualServiceType, { namespace, name });
    await rig.client.delete(virtualServiceType, metadata, String(metadata.uid));
    await create(namespace, name);
  };
  const vipsOf = async (namespace: string, name: string): Promise<string> =>
    readVirtualServiceStatus(await rig.client.get(virtualServiceType, { namespace, name }))
      .addresses.map(({ ip }) => ip)
      .join();

  before(async () => {
    rig = new ClusterRig(environment);
    teams = await Promise.all(['red', 'blue'].map((name) => environment.openNamespace(name, tenant)));
    await rig.pool('public', {
      addresses: ['192.0.2.10-192.0.2.19'],
      namespaces: [],
      namespaceSelector: { matchLabels: tenant },
      default: true,
      keepReleasedSeconds: 600,
    });
    await rig.director('a');
    await rig.start();
    for (const [index, team] of teams.entries()) {
      await create(team, 'web');
      await time.until('it is served', async () => (await vipsOf(team, 'web')) === ips[index]);
    }
    for (const [index, team] of teams.entries()) await create(team, 'thief', ips[1 - index]);
  });
  after(() => rig.close());

  const assertKept = async (): Promise<void> => {
    for (const [index, team] of teams.entries())
      await time.until(`it is back in ${team}`, async () => (await vipsOf(team, 'web')) === ips[index]);
    for (const team of teams) assert.equal(await vipsOf(team, 'thief'), '');
  };

  it('comes back when all replace their objects at once', async () => {
    for (let round = 0; round < 4; round++) {
      await Promise.all(teams.map((team) => replace(team, 'web')));
      await rig.director('a');
      await assertKept();
    }
  });

  // Without a garbage collector, a namespace is never gone.
  if (environment.collectsGarbage)
    it('comes back when its namespace is deleted and made again', async () => {
      const [red = ''] = teams;
      const { metadata } = await rig.client.get(namespaceType, { name: red });
      await rig.client.delete(namespaceType, { name: red }, String(metadata.uid));
      await time.until('it is gone', async () => {
        try {
          await rig.client.get(namespaceType, { name: red });
          return false;
        } catch (error) {
          if (!isKubeError(error, 'LVS_KUBE_NOT_FOUND')) throw error;
          return true;
        }
      });
      await rig.settled();
      await rig.director('a');
      await rig.settled();
      await environment.openNamespace('red', tenant);
      await create(red, 'thief', ips[1]);
      await create(red, 'web');
      await assertKept();
    });
});
