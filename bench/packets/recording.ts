/** What a director has written into its kernel, as `iptables-save`, `nft list` and `ip rule` print it. */
export interface Recording {
  readonly services: number;
  /** Whether the host has `foreignNatRules`. */
  readonly isNode: boolean;
  readonly iptables: string;
  readonly nftables: string;
  readonly policy: string;
}

export const recordingsFile = 'recordings.json';

/** The least that kube-proxy writes. Its list of Services would slow only the plain path, which has to walk it. */
export const foreignNatRules = [
  ':KUBE-SERVICES - [0:0]',
  '-A PREROUTING -j KUBE-SERVICES',
  '-A KUBE-SERVICES -d 10.96.0.1/32 -p tcp -j DNAT --to-destination 198.51.100.11',
];
