/** `helm upgrade` from a release on a real kube-apiserver, with the release's controller and then today's. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { version } from '../../src/cli/version.ts';
import { realServerSliceType, virtualServiceType } from '#cluster';
import { buildProduct } from '../../tools/build.ts';
import { ClusterObjects } from '../unit/objects/cluster/cluster-objects.ts';
import { until } from '../support/until.ts';
import { HelmCluster, chartIn } from '../upgrade/helm-cluster.ts';
import { nextAddress, populate, untilQuiet } from '../upgrade/objects-scenario.ts';
import {
  addressesOf,
  exportObjects,
  listGenerations,
  listHolders,
  summarize,
} from '../upgrade/objects-summary.ts';
import { earlierReleases, locateRelease } from '../upgrade/releases.ts';

const { file: productFile } = await buildProduct();

for (const release of earlierReleases)
  describe(`a cluster with the chart of ${release}`, () => {
    const cluster = new HelmCluster();
    const { environment } = cluster;
    let shop: ClusterObjects;
    let expected: Record<string, unknown>;
    let generations: readonly string[];
    let pods = 10;

    /** The controller has worked on everything once it has followed a pod that comes and goes. */
    async function assertUnchanged(): Promise<void> {
      const address = `10.244.0.${++pods}`;
      const hasPod = async () =>
        JSON.stringify(await shop.list(realServerSliceType)).includes(`"${address}"`);
      await shop.createPod('passing', address, { app: 'web' });
      await until('the pod is in a slice', hasPod);
      await shop.endPod('passing');
      await until('the pod has left it', async () => !(await hasPod()));
      await untilQuiet(environment);
      const objects = await exportObjects(environment);
      assert.deepEqual(summarize(objects), expected);
      assert.deepEqual(listGenerations(objects), generations);
    }

    async function upgrade(flag: string): Promise<void> {
      const isUnconfined = async () =>
        (await environment.kubectl()(['get', 'daemonsets', '-A', '-o=yaml'])).stdout.includes('Unconfined');
      const wasUnconfined = await isUnconfined();
      await cluster.helm('upgrade', chartIn('.'), flag);
      assert.equal((await cluster.container()).image, `example.org/lvs-operator:${version}`);
      assert.equal(await isUnconfined(), wasUnconfined, 'the AppArmor profile has changed');
      await cluster.replaceController(productFile);
      await assertUnchanged();
      const { byRecord, byStatus } = listHolders(await exportObjects(environment));
      assert.deepEqual(byRecord, byStatus);
      assert.doesNotMatch(cluster.log, /"level":"error"|cannot be read|is forbidden/);
    }

    before(async () => {
      await cluster.install(release, ['--set', 'image.repository=example.org/lvs-operator']);
      await populate(environment, release);
      shop = new ClusterObjects(environment.connect(), 'shop');
      const objects = await exportObjects(environment);
      [expected, generations] = [summarize(objects), listGenerations(objects)];
    });
    after(() => cluster.close());

    it('keeps its addresses and slices at an upgrade', () => upgrade('--reset-then-reuse-values'));

    it('keeps them at a rollback', async () => {
      await cluster.helm('rollback', '1');
      await cluster.replaceController(locateRelease(release).program);
      await assertUnchanged();
    });

    it('keeps them at an upgrade with --reuse-values', () => upgrade('--reuse-values'));

    it('gives a new VirtualService the next free address', async () => {
      await shop.create(virtualServiceType, 'new', { spec: { ports: [{ port: 80 }] } });
      const addresses = async () => addressesOf(await shop.get(virtualServiceType, 'new'));
      await until('it has one', async () => (await addresses()).length > 0);
      assert.deepEqual(await addresses(), [nextAddress]);
    });

    it('control: the comparison sees an address that moves', async () => {
      await shop.patch(virtualServiceType, 'outside', { spec: { addresses: [{ ip: '192.0.2.18' }] } });
      await until('it has moved', async () =>
        addressesOf(await shop.get(virtualServiceType, 'outside')).includes('192.0.2.18'),
      );
      const name = 'VirtualService shop/outside';
      const [now, then] = [summarize(await exportObjects(environment))[name], expected[name]] as {
        addresses: unknown;
      }[];
      assert.notDeepEqual(now?.addresses, then?.addresses);
    });
  });
