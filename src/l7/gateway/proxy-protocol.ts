import { formatCidr, singleAddressCidr, overlapsNetworks, type Cidr, type IpAddress } from '#base';

/**
 * The sources from which connections can reach a Gateway without passing a proxy. None of them may be trusted to send
 * the PROXY protocol.
 */
export interface ClusterNetworkContext {
  /**
   * Set if SNAT hides the client addresses from the Gateway. It is advice on how to keep them, for the end of a
   * message.
   */
  readonly snatRemedy: string | undefined;
  /** The addresses of directors and nodes. */
  readonly nodeAddresses: readonly IpAddress[];
  readonly podCidrs: readonly Cidr[];
}

/**
 * A sender of the PROXY protocol can claim any client address, so only proxies may be listed.
 * @returns why the list is rejected, as text that continues "requests.proxyProtocolFrom …", or undefined if it is valid
 */
export function findProxySenderProblem(
  senders: readonly Cidr[],
  { snatRemedy, nodeAddresses, podCidrs }: ClusterNetworkContext,
): string | undefined {
  if (senders.length === 0) return undefined;
  if (snatRemedy !== undefined) return `needs the address of the proxy, which SNAT hides; ${snatRemedy}`;
  for (const sender of senders) {
    const node = nodeAddresses.find((ip) => overlapsNetworks(sender, [singleAddressCidr(ip)]));
    const covered = [
      sender.prefixLength === 0 && 'all addresses',
      node !== undefined && `the address ${node} of a director or node`,
      overlapsNetworks(sender, podCidrs) && 'the pod network',
    ].find((text) => text !== false);
    if (covered !== undefined)
      return `has ${formatCidr(sender)}, which covers ${covered}, so anybody there could claim any client address; list only the proxies`;
  }
  return undefined;
}
