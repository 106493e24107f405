import assert from 'node:assert/strict';
import { it } from 'node:test';
import { realServerType } from '#cluster';
import { Environment } from '../apiserver/environment.ts';
import { ClusterRig } from '../unit/controller/cluster-rig.ts';
import { time } from '../unit/lib/kube/own-time.ts';

const times = <T>(count: number, make: (index: number) => T) =>
  Array.from({ length: count }, (_, index) => make(index + 1));

it('a controller refuses the servers of four million entries, and goes on serving others', async (t) => {
  const environment = new Environment('in-process');
  await environment.open();
  const rig = new ClusterRig(environment);
  t.after(async () => {
    await rig.close();
    await environment.close();
  });
  await rig.pool('public', { addresses: ['192.0.2.0/24'], default: true, realServerCIDRs: ['10.0.0.0/8'] });
  await rig.director('a');
  await rig.virtualService('big', {
    addresses: times(32, (n) => ({ ip: `192.0.2.${n}` })),
    ports: times(32, (n) => ({ name: `p${n}`, port: 20_000 + n })),
  });
  const servers = (group: number, count: number) => ({
    podSelector: undefined,
    addresses: times(count, (n) => `10.1.${group}.${n}`),
  });
  const names = times(16, (n) => `r${n}`);
  for (const [group, name] of names.entries()) await rig.realServer(name, 'big', servers(group, 250));
  await rig.start();
  await time.until('each RealServer says why', async () => {
    const statuses = await Promise.all(names.map((name) => rig.status(name, realServerType)));
    return statuses.every((status) => JSON.stringify(status).includes('TooManyEntries'));
  });

  await rig.virtualService('shop');
  await rig.realServer('shop', 'shop', servers(99, 3));
  await rig.waitFor('shop', 'Accepted', 'True Accepted');
  await time.until('it has its servers', async () => (await rig.endpoints('shop')).length === 3);
  assert.doesNotMatch(JSON.stringify(await rig.status('shop', realServerType)), /TooManyEntries/);
});
