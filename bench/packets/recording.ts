/** What the programs of this benchmark hand to each other. */

/** The rules of a host, as `iptables-save`, `nft list` and `ip rule` print them. */
export type Rules = Readonly<Record<'iptables' | 'nftables' | 'policy', string>>;

export const proxyModes = ['iptables', 'nftables'] as const;
type ProxyMode = (typeof proxyModes)[number];

/** With `VIP`, as MetalLB sets it, kube-proxy balances the VIPs. With `Proxy` it leaves them to the director. */
export const ipModes = ['VIP', 'Proxy'] as const;

export interface ProxyRules extends Rules {
  readonly services: number;
  readonly mode: ProxyMode;
  readonly ipMode: (typeof ipModes)[number];
}

/** A bundle to measure. */
export interface Product {
  readonly name: string;
  readonly file: string;
}

/** Who forwards the packets on a host, and beside what. */
export interface Setup {
  readonly services: number;
  /** The other rules of the host: none, `foreignNatRules`, or those of kube-proxy. */
  readonly host: 'bare' | 'node' | ProxyMode;
  /** The name of the director's product. Without one, plain NAT or kube-proxy forwards. */
  readonly product?: string;
}

export interface Contender extends Setup, Rules {}

/** Microseconds for a packet, in each round. */
export type Times = Readonly<Record<'known' | 'new', number[]>>;

export interface Timed extends Setup, Times {}

export interface LabJob {
  readonly products: readonly Product[];
  readonly sizes: readonly number[];
  readonly proxyRules: readonly ProxyRules[];
  readonly rounds: number;
  readonly senderProgram: string;
}

export interface LabFindings {
  /** The rules of each host that had a director. */
  readonly recordings: readonly Contender[];
  readonly timed: readonly Timed[];
}

export const findingsFile = 'findings.json';

export const serverAddress = '198.51.100.11';

/** The least that kube-proxy writes. Its list of Services would slow only the plain path, which has to walk it. */
export const foreignNatRules = [
  ':KUBE-SERVICES - [0:0]',
  '-A PREROUTING -j KUBE-SERVICES',
  `-A KUBE-SERVICES -d 10.96.0.1/32 -p tcp -j DNAT --to-destination ${serverAddress}`,
];

export function describeSetup({ host, product }: Setup): string {
  if (host === 'bare' || host === 'node') return product ?? 'plain NAT';
  return product === undefined ? `kube-proxy ${host} alone` : `${product} beside kube-proxy ${host}`;
}
