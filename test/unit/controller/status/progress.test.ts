// It moves the clock, so it runs alone in its process.
import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { requeueWhenStalled, withReconcilingOrStalled, type Condition } from '#api';
import { formatTime } from '#base';
import { podType, realServerType } from '#cluster';
import { Environment } from '../../../apiserver/environment.ts';
import type { KubeObject } from '../../../apiserver/objects.ts';
import { argoHealth, kstatus } from '../../../chart/kstatus.ts';
import { sleep, time } from '../../lib/kube/own-time.ts';
import { ClusterRig } from '../cluster-rig.ts';

function at(seconds: number, reason: string, stored: readonly Condition[] = [], observedGeneration = 1) {
  return withReconcilingOrStalled(
    stored,
    { reason, message: '', observedGeneration },
    { stored, now: formatTime(seconds * 1000) },
  );
}

const typesOf = (conditions: readonly Condition[]): string => conditions.map(({ type }) => type).join();

for (const [reason, seconds] of [
  ['VirtualServiceNotFound', 15],
  ['NoDirectors', 600],
  ['ServiceNotFound', 600],
  ['DirectorsPending', 300],
  ['AddressNotFree', 900],
] as const)
  it(`${reason} is in progress for ${seconds} s, and again after an edit or for another reason`, () => {
    const first = at(0, reason);
    assert.equal(typesOf(first), 'Reconciling');
    assert.deepEqual(requeueWhenStalled(first, formatTime(0)), { kind: 'again', afterMs: seconds * 1000 });
    assert.deepEqual(at(seconds - 1, reason, first), first);
    const late = at(seconds, reason, first);
    assert.equal(typesOf(late), 'Stalled');
    assert.deepEqual(at(seconds + 1, reason, late), late);
    assert.equal(typesOf(at(seconds, reason, late, 2)), 'Reconciling');
    assert.equal(typesOf(at(seconds, 'NoBGPSession', first)), 'Reconciling');
  });

it('what only a user can end is never in progress', () => {
  for (const reason of ['DirectorsInMaintenance', 'Uninstalled'])
    assert.equal(typesOf(at(0, reason)), 'Stalled');
});

async function open(t: TestContext) {
  const environment = new Environment('in-process');
  await environment.open();
  const rig = new ClusterRig(environment);
  t.after(async () => {
    await rig.close();
    await environment.close();
  });
  await rig.pool('public', { addresses: ['192.0.2.10-192.0.2.13'], default: true });
  await rig.director('a');
  await rig.virtualService('web');
  await rig.start();
  const becomes = (name: string, verdicts: string) =>
    time.until(`${name} is ${verdicts}`, async () => {
      const object = (await rig.client.get(realServerType, { namespace: rig.namespace, name })) as KubeObject;
      return verdicts.startsWith(kstatus(object)) && verdicts.endsWith(argoHealth(object).status);
    });
  return { rig, becomes };
}

it('a RealServer that is refused, lost or unreadable fails for Flux and Argo CD, until it is corrected', async (t) => {
  const { rig, becomes } = await open(t);
  await rig.realServer('refused', 'web', { podSelector: undefined, addresses: ['198.51.100.9'] });
  await rig.realServer('lost', 'wbe');
  await rig.realServer('unreadable', 'web', { state: 'Future' });
  await sleep(15_000);
  const names = ['refused', 'lost', 'unreadable'];
  for (const name of names) await becomes(name, 'Failed Degraded');
  for (const [index, name] of names.entries()) {
    await rig.pod(name, `10.244.0.${index + 1}`, { app: name });
    await rig.realServer(name, 'web');
    await becomes(name, 'Current Healthy');
  }
});

it('a canary without replicas blocks no sync while its service has other servers', async (t) => {
  const { rig, becomes } = await open(t);
  await rig.realServer('canary', 'web');
  await rig.realServer('stable', 'web');
  await rig.settled();
  await rig.pod('one', '10.244.0.1', { app: 'stable' });
  await becomes('canary', 'Current Healthy');
  await rig.remove(podType, 'one');
  for (const name of ['canary', 'stable']) await becomes(name, 'InProgress Progressing');
});
