import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { podType, realServerType, virtualServiceType } from '#cluster';
import { kubeErrorFromResponse } from '../../../src/lib/kube/kube-error.ts';
import { onEveryServer } from '../../apiserver/environment.ts';
import { time } from '../lib/kube/own-time.ts';
import { ClusterRig, type RunningController } from './cluster-rig.ts';

/** What API servers answer. */
const answers = {
  quota: 'is forbidden: exceeded quota: objects, requested: count/realserverslices=1, used: 0, limited: 0',
  policy: "ValidatingAdmissionPolicy 'names' with binding 'names' denied request: no addresses today",
  role: 'is forbidden: User "lvs" cannot patch resource "realservers/status" in API group "networking"',
};

onEveryServer('what the API server refuses to store', (environment) => {
  let rig: ClusterRig;
  let running: RunningController;
  /** Answers, by a part of the path or of the slice that is refused. */
  const refused = new Map<string, string>();

  before(async () => {
    rig = new ClusterRig(environment);
    await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.12'], default: true });
    await rig.director('a');
    running = await rig.start({
      onWrite: ({ method, path, body }) => {
        for (const [part, message] of refused)
          if (path.includes(part) || (path.includes('slices') && JSON.stringify(body).includes(part)))
            throw kubeErrorFromResponse(`${method} ${path}`, 403, { reason: 'Forbidden', message });
      },
    });
  });
  after(() => rig.close());

  const messagesOf = async (name: string, type: typeof realServerType): Promise<string> =>
    (await rig.status(name, type)).conditions.map(({ message }) => message).join('\n');

  it('is told by the RealServer and its VirtualService, with the quota that stops the endpoints', async () => {
    refused.set('/realserverslices', answers.quota);
    await rig.virtualService('web');
    await rig.realServer('web', 'web');
    await rig.pod('web-1', '10.8.0.1', { app: 'web' });
    await rig.waitFor('web', 'RealServersAvailable', 'False EndpointsNotStored');
    for (const type of [realServerType, virtualServiceType])
      await time.until(`the ${type.kind} names the quota`, async () =>
        (await messagesOf('web', type)).includes('exceeded quota: objects'),
      );
    await time.until('an event says it, too', async () =>
      (await rig.events('web', 'RealServer')).includes('WriteRefused'),
    );
    const logged = running.logger.lines.filter((line) => line.includes('quota'));
    assert.equal(logged.length, 1, logged.join('\n'));
    assert.doesNotMatch(logged.join(), /permissions/);
  });

  it('is stored once the quota is raised', async () => {
    refused.clear();
    await rig.waitFor('web', 'RealServersAvailable', 'True Serving');
  });

  it('keeps no server that is gone, although its successors are refused', async () => {
    await rig.pod('web-2', '10.8.0.2', { app: 'web' });
    await time.until('both are stored', async () => (await rig.endpoints('web')).length === 2);
    refused.set('10.8.0.3', answers.quota);
    await rig.pod('web-3', '10.8.0.3', { app: 'web' });
    await rig.remove(podType, 'web-1');
    await time.until('it is gone', async () => (await rig.endpoints('web')).join() === '10.8.0.2');
    await rig.waitFor('web', 'RealServersAvailable', 'False EndpointsNotStored');
    refused.clear();
    await time.until('the successor is there', async () => (await rig.endpoints('web')).length === 2);
  });

  it('is told by the VirtualService that gets no address', async () => {
    refused.set('/virtualaddresses', answers.policy);
    await rig.virtualService('second');
    await rig.waitFor('second', 'AddressAssigned', 'False AddressNotStored');
    assert.match(await messagesOf('second', virtualServiceType), /no addresses today/);
    assert.deepEqual(await rig.vips('second'), []);
    refused.clear();
    await rig.waitFor('second', 'AddressAssigned', 'True Assigned');
  });

  it('is told by an event where the status itself is refused, and the log names the role', async () => {
    refused.set('/realservers/web/status', answers.role);
    await rig.pod('web-4', '10.8.0.4', { app: 'web' });
    await time.until('the log says it', async () =>
      Promise.resolve(
        running.logger.lines.some((line) => line.includes("compare the controller's permissions")),
      ),
    );
    refused.clear();
  });
});
