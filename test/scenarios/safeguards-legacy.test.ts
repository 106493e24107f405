/** Only iptables-legacy has a lock, with which a test can make it fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { realServer, virtualService } from '../kernel/director-objects.ts';
import { lockIptables } from '../lab/iptables-lock.ts';
import { layOut, twoPorts } from './safeguards-rig.ts';

test('a change of portGrouping refuses no client while iptables fails', async (context) => {
  const { network, director, vip, rips, apply, sample } = await layOut(context, 1);
  const edit = (portGrouping: string) =>
    apply(virtualService('web', vip, { ports: twoPorts, portGrouping }), realServer('web', rips));
  await edit('Separate');
  const unlock = await lockIptables(network.director);
  await edit('Together');
  await sleep(30_000);
  assert.match(director.log, /LVS_NETFILTER_UNAVAILABLE/);
  assert.deepEqual(await sample(), { server1: 6 });
  await unlock();
});

test('the clients of sh pass over a server that is drained with such a change', async (context) => {
  const { network, vip, rips, apply, sample, hold } = await layOut(context, 2);
  const edit = (portGrouping: string, more = {}) =>
    apply(
      virtualService('web', vip, { ports: twoPorts, scheduler: 'sh', portGrouping }),
      realServer('web', rips, more),
    );
  await edit('Separate');
  await hold();
  const used = 'server1' in (await sample()) ? 0 : 1;
  const unlock = await lockIptables(network.director);
  await edit('Together', { drainedAddresses: [rips[used]] });
  await sleep(30_000);
  assert.deepEqual(await sample(), { [`server${2 - used}`]: 6 });
  await unlock();
});
