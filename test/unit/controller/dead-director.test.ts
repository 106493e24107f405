import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { addressPoolType, directorType, podType, realServerType, serviceType } from '#cluster';
import { onEveryServer } from '../../apiserver/environment.ts';
import { time } from '../lib/kube/own-time.ts';
import { ClusterRig, notStarted } from './cluster-rig.ts';

onEveryServer('a director that does not work', (environment) => {
  let rig: ClusterRig;
  const labels = { 'app.kubernetes.io/name': 'lvs-operator', 'app.kubernetes.io/component': 'director' };

  const pod = async (
    name: string,
    container: object,
    args: readonly string[] = ['director'],
  ): Promise<void> => {
    if ((await rig.get(podType, name)) === undefined)
      await rig.client.create(podType, {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name, namespace: rig.namespace, labels },
        spec: {
          nodeName: environment.clusterName('a'),
          containers: [{ name: 'director', image: 'example.org/lvs-operator:2', args }],
        },
      });
    const status = { name: 'director', ready: false, restartCount: 3, image: 'lvs:2', imageID: '' };
    await rig.client.mergePatch(
      podType,
      { name, namespace: rig.namespace },
      { status: { containerStatuses: [{ ...status, ...container }] } },
      { subresource: 'status' },
    );
  };

  const ready = async () => {
    const { conditions } = await rig.status(environment.clusterName('a'), directorType);
    return conditions.find(({ type }) => type === 'Ready');
  };
  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.11'], default: true });
    await rig.director('a', { conditions: [notStarted] });
    await pod('director-a', { state: { waiting: { reason: 'ImagePullBackOff' } } });
    await rig.virtualService('web');
    await rig.realServer('web', 'web');
    await rig.pod('web-1', '10.8.0.1', { app: 'web' });
    await rig.start({ directorNamespace: rig.namespace });
  });
  after(() => rig.close());

  it('makes every VirtualService say so, with the node and what to do', async () => {
    await rig.waitFor('web', 'Ready', 'False DirectorAbsent');
    const { conditions, directorsReady } = await rig.status('web');
    const { message = '' } = conditions.find(({ type }) => type === 'Ready') ?? {};
    assert.match(message, new RegExp(`node ${environment.clusterName('a')} `));
    assert.match(message, /cannot pull the image lvs:2\. Correct the image/);
    assert.equal(directorsReady, '0/1');
  });

  it('is described by the controller in its Director', async () => {
    await time.until(
      'the Director names the reason',
      async () => (await ready())?.reason === 'ImageNotPulled',
    );
    assert.equal((await ready())?.status, 'False');
  });

  it('is no longer counted as serving by anything that stays after an uninstall', async () => {
    await rig.put(serviceType, 'site', {
      type: 'LoadBalancer',
      loadBalancerClass: 'networking.lvs-operator.io/lvs',
      externalTrafficPolicy: 'Local',
      ports: [{ port: 80, protocol: 'TCP' }],
    });
    const addresses = async () => JSON.stringify((await rig.get(serviceType, 'site'))?.['status'] ?? {});
    await time.until('the Service has an address', async () => /"ip":"192\.0\.2\.1/.test(await addresses()));
    await rig.remove(podType, 'director-a');
    await pod('director-b', { state: { running: { startedAt: '2026-01-01T00:00:00Z' } } }, [
      'cleanup',
      '--stay',
    ]);
    await rig.waitFor('web', 'Ready', 'False Uninstalled');
    const pool = environment.clusterName('public');
    for (const [type, name] of [
      [realServerType, 'web'],
      [addressPoolType, pool],
      [directorType, environment.clusterName('a')],
    ] as const)
      await time.until(`${type.kind} says so`, async () => {
        const { conditions } = await rig.status(name, type);
        return conditions.some(({ type: of, status }) => of === 'Ready' && status === 'False');
      });
    await time.until('the Service has none', async () => !/"ip":/.test(await addresses()));
    await rig.remove(serviceType, 'site');
    assert.equal(await rig.get(serviceType, 'site'), undefined);
    await rig.remove(podType, 'director-b');
  });

  it('has the last word once it works again', async () => {
    await pod('director-a', { state: { running: { startedAt: '2026-01-01T00:00:00Z' } } });
    const serving = { ...notStarted, status: 'True', reason: 'Serving' };
    await time.until('the VirtualService is ready', async () => {
      await rig.director('a', { conditions: [serving] });
      return (await rig.condition('web', 'Ready')) === 'True Ready';
    });
    assert.equal((await ready())?.reason, 'Serving');
  });
});
