/** Advice that needs the servers of a running director. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realServer, virtualService } from '../kernel/director-objects.ts';
import { layOut, twoPorts } from './safeguards-rig.ts';

test('inspect and validate find the NAT ports and VIPs that share a server, and status does not', async (context) => {
  const { network, director, rips, apply } = await layOut(context, 2);
  await apply(
    virtualService('ports', network.vip4(0), {
      ports: twoPorts.map((one) => ({ ...one, targetPort: 8080 })),
    }),
    virtualService('one', network.vip4(1)),
    virtualService('two', network.vip4(2), { ports: twoPorts, portGrouping: 'Together', persistence: {} }),
    virtualService('alone', network.vip4(3)),
    ...['ports', 'one', 'two'].map((name) => realServer(name, rips[0])),
    realServer('alone', rips[1]),
  );
  const run = async (...argv: string[]) => {
    const { code, stdout } = await director.command(argv);
    assert.equal(code, 0, stdout);
    return stdout.replaceAll(/\s+/g, ' ');
  };
  const inspect = (name: string) => run('inspect', name, '--state-dir', director.stateDirectory);
  assert.match(await inspect('ports'), /ServerShared.* both lead to 198.51.100.11:8080 by NAT/);
  assert.match(await inspect('one'), /of VirtualService default\/two both lead to 198.51.100.11:80 by NAT/);
  assert.match(await inspect('two'), /of VirtualService default\/one both lead to 198.51.100.11:80 by NAT/);
  assert.doesNotMatch(await inspect('alone'), /ServerShared/);
  assert.match((await director.status()).stdout, /no problems/);
  const named = (await run('validate', director.manifests)).matchAll(/note: VirtualService default\/(\w+)/g);
  assert.deepEqual(new Set(Array.from(named, ([, name]) => name)), new Set(['one', 'ports', 'two']));
});
