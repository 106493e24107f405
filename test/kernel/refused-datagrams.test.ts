import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { file, labPool, virtualService } from './director-objects.ts';

it('clients of UDP are refused while a service has no real servers, also with sourceNAT', async () => {
  const network = await layOutNetwork({ realServers: 1 });
  const sockets = new LabSockets();
  const vips = [network.vip4(0), network.vip6(0)];
  const director = new LabDirector(network.director, {
    'web.yaml': file(
      labPool,
      virtualService('web', '', {
        addresses: vips.map((ip) => ({ ip })),
        ports: [{ port: 80, protocol: 'UDP' }],
        forwarding: { method: 'NAT', sourceNAT: true },
      }),
    ),
  });
  await director.start();
  const isRefused = (vip: string, port: number) => sockets.isRefused(network.client, vip, port);
  for (const vip of vips)
    for (const port of [80, 81])
      await until(`${vip} port ${port} refuses`, () => isRefused(vip, port), { timeoutMs: 20_000 });
  // If another program empties the table, the host itself would refuse the clients until the repair. Its ICMP errors
  // wait for the director's verdict, so a paused director lets none out.
  const pid = director.pid ?? assert.fail('no director runs');
  process.kill(pid, 'SIGSTOP');
  await network.director.check(['ipvsadm', '-C']);
  for (const vip of vips)
    assert.equal(await isRefused(vip, 80), false, `${vip} refuses while its service is missing`);
  process.kill(pid, 'SIGCONT');
  sockets.close();
  await director.stop();
  await network.remove();
});
