/** One command names what is wrong, with live figures from real directors through real kubelets. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Overview } from '#overview';
import type { Cluster } from '../cluster.ts';
import { faults, isNamed, type Fault } from '../faults.ts';
import { untilPasses } from '../until.ts';
import { directorSet, findOwner, untilAllPodsRespond } from './shop.ts';

/** A node has one slow processor. */
const patience = '--live-timeout=120';

export async function nameFaults(cluster: Cluster, test: TestContext): Promise<void> {
  await untilWell(cluster);
  await checkLiveFigures(cluster);

  const { 'no-director': noDirector, ...others } = faults;
  await Promise.all(Object.values(others).map((fault) => fault.cause(cluster)));
  test.diagnostic(await untilNamed(cluster, Object.values(others)));
  // The directors add to the causes, and hide none.
  test.diagnostic(await untilNamed(cluster, Object.values(others), patience));

  await noDirector.cause(cluster);
  test.diagnostic(await untilNamed(cluster, [noDirector]));
  await Promise.all(Object.values(others).map((fault) => fault.repair(cluster)));
  // A director that is still ending would be taken for the new one.
  await untilPasses(
    'the directors have ended',
    async () =>
      (await cluster.run(
        'kubectl get pods --namespace=lvs-directors --selector=app.kubernetes.io/component=director --output=name',
      )) === '',
  );
  await noDirector.repair(cluster);
  await untilWell(cluster);
  await cluster.waitForRollout(directorSet);
  await findOwner(cluster);
  for (const way of ['cluster', 'local', 'checked', 'gateway'] as const)
    await untilAllPodsRespond(cluster, way);
}

/** Without live figures, a look costs the nodes nothing. */
async function untilWell(cluster: Cluster): Promise<void> {
  await untilPasses('status exits with 0, and both directors are ready', async () => {
    const text = await cluster.run('kubectl lvs status --live-timeout=0 || echo "exit status $?"');
    assert.doesNotMatch(text, /^exit status/m, text);
    return cluster.nodes.every(({ name }) => new RegExp(`^${name} +Ready `, 'm').test(text));
  });
}

function untilNamed(
  cluster: Cluster,
  expected: readonly Fault[],
  flag = '--live-timeout=0',
): Promise<string> {
  return untilPasses('status names each fault, and exits with 1', async () => {
    const text = await cluster.run(`kubectl lvs status ${flag} || echo "exit status $?"`);
    assert.ok(text.endsWith('exit status 1\n') && expected.every((fault) => isNamed(fault, text)), text);
    return text;
  });
}

async function checkLiveFigures(cluster: Cluster): Promise<void> {
  await untilAllPodsRespond(cluster, 'cluster');
  const { owner } = await findOwner(cluster);
  await untilPasses('the live figures have the requests of the client', async () => {
    const { gaps, directors, services } = JSON.parse(
      await cluster.run(`kubectl lvs status -ojson ${patience}`),
    ) as Overview;
    assert.deepEqual(gaps, []);
    assert.deepEqual(
      directors.filter(({ addresses = [] }) => addresses.includes('192.0.2.120')).map(({ name }) => name),
      [owner.name],
    );
    const shop = services.find(({ object }) => object.kind === 'Service' && object.name === 'shop');
    return (shop?.traffic?.connectionsTotal ?? 0) > 0;
  });
}
