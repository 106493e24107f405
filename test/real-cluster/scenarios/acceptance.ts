import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { createdKinds } from '../../acceptance/objects.ts';
import type { Cluster } from '../cluster.ts';
import { limitSeconds, untilPasses } from '../until.ts';

/**
 * Runs `npm run acceptance` on the client's host, as a user does.
 * @param isFull needs metrics, and drains the master. CI has its planned move in `reboot`.
 */
export async function runAcceptance(
  cluster: Cluster,
  test: TestContext,
  isFull = cluster.isBare,
): Promise<void> {
  // A pool of its own, because other scenarios ask for certain addresses of the shop's.
  await cluster.apply(`
    apiVersion: networking.lvs-operator.io/v1alpha1
    kind: AddressPool
    metadata: { name: acceptance }
    spec: { addresses: [192.0.2.170-192.0.2.172], namespaces: [default], announce: { l2: {} } }`);
  const flags = `--context=lvs --pool=acceptance --timeout=${limitSeconds} ${isFull ? '--disturb' : ''}`;
  const table = await cluster.run(`'${process.execPath}' test/acceptance/main.ts ${flags}`);
  test.diagnostic(table);
  // The plugin `bridge` enforces no policy.
  const unenforced = cluster.isBare ? [] : ['NetworkPolicy'];
  const impossible = isFull ? unenforced : ['weights from metrics', ...unenforced, 'planned move'];
  assert.deepEqual(table.match(/(?<=^\| ).*(?= \| not run)/gm) ?? [], impossible, table);
  await untilPasses('nothing of the run is left', async () => {
    assert.doesNotMatch(
      await cluster.run(`kubectl get ${createdKinds},pods --output=name`),
      /lvs-acceptance/,
    );
    return true;
  });
  await cluster.run('kubectl delete lvspool/acceptance');
  await cluster.wait('--for=condition=Ready lvsdir --all');
}
