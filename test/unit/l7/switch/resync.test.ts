import assert from 'node:assert/strict';
import { it } from 'node:test';
import { addressPoolType } from '#cluster';
import { Resync } from '../../../../src/l7/switch/resync.ts';
import { Environment } from '../../../apiserver/environment.ts';
import { ClusterObjects } from '../../objects/cluster/cluster-objects.ts';
import { withGatewayApi } from '../../controller/gateways/gateway-rig.ts';
import { FollowedSwitch } from '../../controller/histories/followed-switch.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import { GatewayObjects } from './gateway-objects.ts';

it('an L7 switch drops a static server whose address a foreign pod takes, and a resync repairs what it misses', async (test) => {
  const environment = new Environment('in-process', withGatewayApi);
  await environment.open();
  const { namespace, kubeconfigFile } = environment;
  const client = environment.connect();
  const gateways = new GatewayObjects(client, namespace);
  const foreign = new ClusterObjects(client, await environment.openNamespace('other'));
  const spec = { addresses: ['192.0.2.0/24'], namespaces: ['*'], realServerCIDRs: ['10.9.0.0/16'] };
  await foreign.create(addressPoolType, 'all', { spec });
  await gateways.gateway(10_080);
  await gateways.service('web');
  await gateways.slice('web', 'web', { '': '10.9.0.1' });
  await gateways.route('web', [], [{ backendRefs: [{ name: 'web', port: 80 }] }]);
  const followed = new FollowedSwitch(kubeconfigFile, namespace);
  test.after(async () => {
    await followed.close();
    await environment.close();
  });
  const servers = () => [...(followed.desired?.servingDrainTimeouts.keys() ?? [])];
  await time.until('the static server is served', () => servers().length === 1);

  await foreign.createPod('taker', '10.9.0.1', {});
  await sleep(1000);
  assert.deepEqual(servers(), []);
  followed.check('after a pod has taken the address');

  // From here on, the source misses the changes that need a new translation.
  const { source } = followed;
  const deafness = test.mock.method(source, 'forgetTranslation', () => {});
  await foreign.endPod('taker');
  await sleep(1000);
  deafness.mock.restore();
  const resync = new Resync(time, 10_000);
  const reconcile = () => (followed.desired = resync.compute(source, () => followed.compute(), true));
  reconcile();
  assert.deepEqual([servers(), resync.repairs], [[], 0]);
  await sleep(10_000);
  reconcile();
  assert.deepEqual([servers(), resync.repairs], [['10.9.0.1:80'], 1]);
});
