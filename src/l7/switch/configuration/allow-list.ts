import { formatCidr, inParts, ipFamily, type Cidr } from '#base';

export interface AllowList {
  readonly cidrs: readonly Cidr[];
  /** Whether connections come from a director's address, which says nothing about the client. */
  readonly isBehindNat: boolean;
}

/** Returns the backend directives that refuse the requests of other clients. A trusted proxy may report the client. */
export function formatAllowedRequests({ cidrs, isBehindNat }: AllowList): readonly string[] {
  const deny = 'http-request deny status 403 content-type text/plain string';
  return [
    'http-request set-var(txn.client,ifnotset) src',
    ...(isBehindNat
      ? [
          'http-request set-var(txn.peer) src',
          String.raw`${deny} "This Gateway does not see client addresses.\n" if { var(txn.client),strcmp(txn.peer) 0 }`,
        ]
      : []),
    ...refuseOthers(String.raw`${deny} "This client address is not allowed.\n"`, 'var(txn.client)', cidrs),
  ];
}

/** The same for connections. */
export function formatAllowedConnections({ cidrs, isBehindNat }: AllowList): readonly string[] {
  return refuseOthers('tcp-request content reject', 'src', isBehindNat ? [] : cidrs);
}

/** Each family has its own ACL, because HAProxy would match `::/0` to IPv4, and 10.0.0.0/8 to 2002:a00::/24. */
function refuseOthers(action: string, client: string, cidrs: readonly Cidr[]): readonly string[] {
  return (['IPv4', 'IPv6'] as const).flatMap((family) => {
    const own = cidrs.filter(({ address }) => ipFamily(address) === family).map(formatCidr);
    const isOfFamily = `${family === 'IPv4' ? '!' : ''}{ ${client},lower -m sub : }`;
    return [
      ...inParts(own, 50).map((part) => `acl allowed_${family} ${client} -m ip ${part.join(' ')}`),
      `${action} if ${isOfFamily}${own.length === 0 ? '' : ` !allowed_${family}`}`,
    ];
  });
}
