import { formatCidr, ipBits, ipFamily, parseIpAddress } from '#base';
import { searchLimits, type ConnectionList, type OverviewSource } from '#overview';

/** Searches the connections of the address that the page names. @throws LvsError */
export function findClient(
  source: OverviewSource,
  namespace: string | undefined,
  query: URLSearchParams,
): Promise<ConnectionList> {
  const address = parseIpAddress(query.get('client') ?? '');
  return source.findConnections({
    client: formatCidr({ address, prefixLength: ipBits(ipFamily(address)) }),
    namespace,
    limit: searchLimits.limit.defaultValue,
    seconds: searchLimits.seconds.defaultValue,
  });
}
