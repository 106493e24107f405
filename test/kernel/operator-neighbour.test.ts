import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { realServerType, virtualServiceType } from '#cluster';
import { until } from '../support/until.ts';
import { sleep } from './director-eyes.ts';
import { OperatorRig, neighbour } from './operator-rig.ts';

/** One tenant has thousands of pods that become ready and unready all the time. Another one edits his only service. */

const services = 10;
const podsPerService = 100;

let rig: OperatorRig;

before(async () => {
  rig = await OperatorRig.start(1);
  await rig.applyWeb();
  await rig.startPod(1);
  const objects = rig.cluster.objectsIn(neighbour);
  for (let service = 0; service < services; service++) {
    const name = `large-${service}`;
    for (let pod = 0; pod < podsPerService; pod++) putPod(service, pod, true);
    await objects.create(virtualServiceType, name, {
      spec: {
        addresses: [{ ip: rig.network.routedVip4(service) }],
        ports: [{ port: 80 }],
        healthCheck: { none: {} },
        drain: { timeoutSeconds: 0 },
      },
    });
    await objects.create(realServerType, name, {
      spec: { virtualServiceRef: { name }, podSelector: { matchLabels: { app: name } } },
    });
  }
  await rig.untilServing(1);
  await until('the neighbour is served', () => rig.eyes.table().size > services);
});

after(() => rig.close());

function putPod(service: number, pod: number, isReady: boolean): void {
  const name = `large-${service}-${pod}`;
  const ip = `198.51.100.${20 + (pod % 200)}`;
  rig.cluster.server.store.put('/pods', `${neighbour}/${name}`, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace: neighbour,
      uid: `uid-${name}`,
      creationTimestamp: '2026-01-01T00:00:00Z',
      labels: { app: `large-${service}` },
    },
    spec: { nodeName: 'worker', containers: [{ name: 'web', image: 'web' }] },
    status: {
      phase: 'Running',
      podIP: ip,
      podIPs: [{ ip }],
      conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
    },
  });
}

/** Edits the small tenant's weight. @returns how many slices were written until the kernel had it */
async function countOvertaking(weight: number): Promise<number> {
  await rig.cluster.objects.patch(realServerType, 'web', { spec: { weight } });
  const from = rig.cluster.server.requests.length;
  await until(
    'the edit is in the kernel',
    () => rig.eyes.weight(`TCP ${rig.vip}:80`, `${rig.rip(1)}:80`) === weight,
  );
  return countSliceWrites(from);
}

function countSliceWrites(from: number): number {
  const requests = rig.cluster.server.requests.slice(from);
  return requests.filter(({ method, resource }) => method !== 'GET' && resource === 'realserverslices')
    .length;
}

describe('beside a neighbour with many pods that change all the time', () => {
  it('an edit reaches the kernel, and waits for no backlog', async (t) => {
    let round = 0;
    const churn = setInterval(() => {
      round++;
      for (let service = 0; service < services; service++)
        putPod(service, round % podsPerService, (round / podsPerService) % 2 >= 1);
    }, 200);
    t.after(() => clearInterval(churn));
    const begin = rig.cluster.server.requests.length;
    await sleep(3000);
    const counts = [];
    for (let edit = 1; edit <= 10; edit++) {
      counts.push(await countOvertaking(10 + (edit % 2)));
      await sleep(100);
    }
    assert.ok(countSliceWrites(begin) > services, 'the control: the neighbour causes work');
    // A slow machine does not raise a count of work. A backlog would raise that of most edits.
    assert.ok(counts.toSorted((a, b) => a - b)[5] <= 3 * services, counts.join(' '));
  });
});
