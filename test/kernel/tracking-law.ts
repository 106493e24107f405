import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { TestContext } from 'node:test';
import { LabDirector } from '../lab/director-process.ts';
import { layOutNetwork } from '../lab/network.ts';
import { LabSockets } from '../lab/sockets.ts';
import { until } from '../support/until.ts';
import { file, labPool, realServer, virtualService } from './director-objects.ts';

export const banned = ['192.0.2.201', '2001:db8:c::c9'] as const;

const forwardings = {
  nat: { method: 'NAT' },
  dr: { method: 'DR' },
  tun: { method: 'TUN' },
  snat: { sourceNAT: true },
  /** The director is its second server. */
  own: { method: 'DR' },
};
export type Service = keyof typeof forwardings;

/** One director with a service of each method, on TCP and UDP port 80 of both families. */
export async function openTrackingSite(test: TestContext, names: readonly Service[]) {
  const [network, sockets] = [await layOutNetwork({ realServers: 1 }), new LabSockets()];
  const {
    client,
    director: host,
    realServers: [server = assert.fail()],
  } = network;
  const vipsOf = (name: Service) =>
    [network.vip4, network.vip6].map((vip) => vip(Object.keys(forwardings).indexOf(name)));
  const direct = (['dr', 'tun', 'own'] as const).flatMap(vipsOf);
  await server.prepareForTunnel(direct);
  await client.ip([
    `addr add ${banned[0]}/32 dev eth0`,
    `addr add ${banned[1]}/128 dev eth0 nodad preferred_lft 0`,
  ]);
  for (const one of [server, host]) await sockets.serve(one, 'TCP', 80);
  for (const address of [server.rip4, server.rip6, ...direct])
    await sockets.serve(server, 'UDP', 80, { address });
  const protocolsOf = (name: Service) =>
    name === 'own' ? (['TCP', 'TCP'] as const) : (['TCP', 'UDP'] as const);
  const manifest = (name: Service) =>
    file(
      virtualService(name, '', {
        addresses: vipsOf(name).map((ip) => ({ ip })),
        ports: [...new Set(protocolsOf(name))].map((protocol) => ({
          name: protocol.toLowerCase(),
          protocol,
          port: 80,
        })),
        forwarding: forwardings[name],
      }),
      realServer(name, [server.rip4, server.rip6]),
      ...(name === 'own' ? [realServer(name, [host.inside.ip4, host.inside.ip6])] : []),
    );
  const director = new LabDirector(host, { 'all.yaml': file(labPool, ...names.map(manifest)) });
  test.after(async () => {
    await director.stop();
    sockets.close();
    // With two processors, a late packet can make IPVS cache a route to a dying interface, which then never goes away.
    await host.check(['ipvsadm', '-C']);
    await network.remove();
  });
  await director.start();

  /** A client is served if it gets a response, the server sees its address, and its connection can be closed. */
  async function isServed(name: Service, vip: string, protocol: 'TCP' | 'UDP', from: string) {
    const options = { protocol, from, timeoutMs: 3000 };
    if (protocol === 'UDP') return (await sockets.ask(client, vip, 80, options)).server !== undefined;
    const { socket, seen } = await sockets.hold(client, vip, 80, options);
    const isClosed =
      seen !== undefined &&
      (await once(socket.end(), 'end', { signal: AbortSignal.timeout(3000) }).then(
        () => true,
        () => false,
      ));
    socket.destroy();
    return isClosed && (name === 'snat' || seen === from);
  }

  const served = [...names];
  /** Lists the services that do not treat the clients with these addresses as expected. */
  async function listWrong(sources: readonly string[] = [client.ip4, client.ip6], isExpected = true) {
    const results = served.flatMap((name) =>
      vipsOf(name).flatMap((vip, family) =>
        protocolsOf(name).map(async (protocol) =>
          (await isServed(name, vip, protocol, sources[family] ?? '')) === isExpected
            ? []
            : [`${name} ${protocol} ${vip}`],
        ),
      ),
    );
    return (await Promise.all(results)).flat();
  }

  async function untilRight(sources?: readonly string[], isExpected?: boolean) {
    let wrong: readonly string[] = [];
    await until(
      'every client is treated right',
      async () => (wrong = await listWrong(sources, isExpected)).length === 0,
      { seen: () => ({ sources, wrong }) },
    );
  }
  await untilRight();

  return {
    host,
    director,
    listWrong,
    untilRight,
    isServed: (name: Service) => isServed(name, vipsOf(name)[0] ?? '', 'TCP', client.ip4),
    /** The law: admitted clients are served and banned ones are not, also after an SNAT service has come. */
    async assertLaw() {
      await untilRight(banned, false);
      await untilRight();
      director.write('snat.yaml', manifest('snat'));
      served.push('snat');
      await untilRight();
      assert.deepEqual(await listWrong(banned, false), []);
    },
    /** For a negative control. */
    async whileFrozen(work: () => Promise<void>) {
      const pid = director.pid ?? assert.fail();
      process.kill(pid, 'SIGSTOP');
      await work().finally(() => process.kill(pid, 'SIGCONT'));
    },
    async listTracked(name: Service) {
      const table = await host.check(['cat', '/proc/net/nf_conntrack']);
      return table.split('\n').filter((line) => line.includes(`dst=${vipsOf(name)[0]} `));
    },
  };
}
