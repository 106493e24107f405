import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { LabDirector } from '../../lab/director-process.ts';
import { compareOutcomes } from './compare-outcomes.ts';
import { layOutHosts, startAll } from './hosts.ts';

compareOutcomes("a container's published port", {
  releases: ['ca8c528'],
  right: { atVip: 'server1', atHost: 'server2' },
  setUp: async (program, context) => {
    const { network, sockets } = await layOutHosts(context);
    const { director, client, realServers } = network;
    const [server, container] = realServers;
    const input = `table inet netavark { chain PREROUTING { type nat hook prerouting priority dstnat;
      fib daddr type local tcp dport 80 dnat ip to ${container.rip4}; }; }`;
    await director.check(['nft', '-f', '-'], { input });
    const text = file(labPool, virtualService('web', network.vip4(0)), realServer('web', server.rip4));
    const ask = async (ip: string) =>
      (await sockets.ask(client, ip, 80, { timeoutMs: 30_000 })).server ?? 'nobody';
    return {
      processes: await startAll(program, new LabDirector(director, { 'all.yaml': text })),
      observe: async () => ({ atVip: await ask(network.vip4(0)), atHost: await ask(director.uplink.ip4) }),
    };
  },
});

compareOutcomes('NAT behind a stateful nftables firewall', {
  releases: ['084eba8'],
  right: { seenAs: '192.0.2.202' },
  setUp: async (program, context) => {
    const { network, sockets } = await layOutHosts(context);
    const { director, client, realServers } = network;
    const from = '192.0.2.202';
    await client.ip([`addr add ${from}/24 dev eth0`]);
    const input = `table inet filter {
      chain forward { type filter hook forward priority 0; policy drop; ct state established,related accept; }
      chain out { type nat hook postrouting priority 100; oifname eth0 masquerade; }; }`;
    await director.check(['nft', '-f', '-'], { input });
    const text = file(
      labPool,
      virtualService('web', network.vip4(0)),
      realServer('web', realServers[0].rip4),
    );
    const ask = () => sockets.ask(client, network.vip4(0), 80, { from, timeoutMs: 15_000 });
    return {
      processes: await startAll(program, new LabDirector(director, { 'all.yaml': text })),
      observe: async () => ({ seenAs: (await ask()).seen ?? 'nobody' }),
    };
  },
});
