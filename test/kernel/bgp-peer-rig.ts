import { LabFrr } from '../lab/frr.ts';
import type { DirectorHost, LabNetwork } from '../lab/network.ts';
import { until } from '../support/until.ts';

export const routerAsn = 64513;
/** The start of a program can take the lab's one processor for longer than the default timers allow. */
export const patientBfd = { receiveMilliseconds: 5000, transmitMilliseconds: 5000 };

/** The lab skips the time in which all programs wait, so rare polls make a wait cheap. */
export const rarely = { intervalMs: 1000 };

interface Path {
  readonly community?: { readonly string: string };
  readonly largeCommunity?: { readonly string: string };
  readonly locPrf?: number;
  readonly peer: { readonly peerId: string; readonly routerId: string };
}

/** The client of a lab network as a router that runs FRR, and spreads its own connections by ECMP. */
export class FrrRouter {
  readonly #network: LabNetwork;
  readonly #frr: LabFrr;

  private constructor(network: LabNetwork, frr: LabFrr) {
    this.#network = network;
    this.#frr = frr;
  }

  /** @param neighbours the settings of each neighbour, by its address */
  static async start(
    network: LabNetwork,
    neighbours: Readonly<Record<string, readonly string[]>>,
  ): Promise<FrrRouter> {
    const { client } = network;
    await client.ip(['route del default']);
    await client.sysctl({ 'net/ipv4/fib_multipath_hash_policy': 1, 'net/ipv6/fib_multipath_hash_policy': 1 });
    const ipv6 = Object.keys(neighbours).filter((ip) => ip.includes(':'));
    const configuration = [
      `router bgp ${routerAsn}`,
      ` bgp router-id ${client.ip4}`,
      ' no bgp ebgp-requires-policy',
      ...Object.entries(neighbours).flatMap(([ip, lines]) => lines.map((line) => ` neighbor ${ip} ${line}`)),
      ' address-family ipv4 unicast',
      '  network 198.18.0.0/24',
      ' exit-address-family',
      ' no bgp network import-check',
      ' address-family ipv6 unicast',
      ...ipv6.map((ip) => `  neighbor ${ip} activate`),
      ' exit-address-family',
      '',
    ];
    return new FrrRouter(network, await LabFrr.start(client, configuration.join('\n')));
  }

  /** The paths to a VIP that the router has learnt. */
  async paths(vip: string): Promise<readonly Path[]> {
    const prefix = vip.includes(':') ? `ipv6 unicast ${vip}/128` : `ipv4 unicast ${vip}/32`;
    return (await this.#frr.show<{ paths?: Path[] }>(`bgp ${prefix}`)).paths ?? [];
  }

  /** How often the session with a neighbour has ended, and the state of its BFD session. */
  async session(ip: string): Promise<{ readonly drops: number; readonly bfd: string | undefined }> {
    type Neighbours = Record<string, { connectionsDropped: number; peerBfdInfo?: { status: string } }>;
    const found = (await this.#frr.show<Neighbours>(`bgp neighbors ${ip}`))[ip];
    return { drops: found?.connectionsDropped ?? Number.NaN, bfd: found?.peerBfdInfo?.status };
  }

  /** The interval at which a neighbour has promised to send BFD packets, in milliseconds. */
  async bfdInterval(ip: string): Promise<number | undefined> {
    type Peers = { peer: string; 'remote-transmit-interval': number }[];
    const peers = await this.#frr.show<Peers>('bfd peers', 'bfdd');
    return peers.find(({ peer }) => peer === ip)?.['remote-transmit-interval'];
  }

  /** Waits until the router has a path from each of these addresses, and no other. */
  async untilLearnt(vip: string, from: readonly string[]): Promise<void> {
    await until(
      `the router learns ${vip} from ${from.join(', ') || 'nobody'}`,
      async () => {
        const found = (await this.paths(vip)).map(({ peer }) => peer.peerId);
        return found.toSorted().join() === from.toSorted().join();
      },
      rarely,
    );
  }

  /** Waits until the router's kernel leads an IPv4 VIP to these directors. */
  async untilRouted(vip: string, hosts: readonly DirectorHost[]): Promise<void> {
    await until(
      `the router leads ${vip} to ${hosts.length} directors`,
      async () => {
        const route = await this.#network.client.check(['ip', 'route', 'show', `${vip}/32`]);
        return this.#network.directors.every(
          (host) => route.includes(`via ${host.uplink.ip4} `) === hosts.includes(host),
        );
      },
      rarely,
    );
  }
}
