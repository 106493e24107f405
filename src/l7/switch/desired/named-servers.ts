import type { ObjectRef } from '#api';
import { ipFamily, objectKey, type IpAddress } from '#base';
import { dnsBackendKey } from '#cluster';
import type { Endpoints, FoundBackend, SwitchObjects } from './switch-objects.ts';

/** A backend's use of a DNS name. */
export interface DnsNameUse {
  readonly name: string;
  /** Undefined until the name is resolved. */
  readonly addresses: readonly IpAddress[] | undefined;
  readonly object: ObjectRef;
  readonly port: number;
  /** The addresses that get no requests, because the backend's namespace may not use them as servers. */
  readonly missed: readonly IpAddress[];
}

/**
 * Turns the addresses of a DNS name into servers. Whoever controls a name chooses its addresses, so each must pass the
 * same check (`mayUseAsServer`) as an address that a user writes.
 */
export function findDnsServers(
  { ref, port: { port } }: FoundBackend,
  { name, addresses }: Pick<DnsNameUse, 'name' | 'addresses'>,
  objects: Pick<SwitchObjects, 'mayUseAsServer'>,
): { readonly endpoints: Endpoints; readonly use: DnsNameUse } {
  const { namespace } = ref;
  const object = { kind: ref.isDnsName === true ? 'Host' : 'Service', namespace, name: ref.name };
  const allowed = addresses?.filter((ip) => objects.mayUseAsServer(namespace, { ip, port })) ?? [];
  const rejectedAddresses = addresses?.filter((ip) => !allowed.includes(ip)) ?? [];
  // A server with an address of each family must not count twice.
  const [family] = allowed.map(ipFamily).toSorted();
  const servers = allowed.filter((ip) => ipFamily(ip) === family).map((ip) => ({ ip, port }));
  const forbiddenAddresses = rejectedAddresses.filter(
    (ip) => family === undefined || ipFamily(ip) === family,
  );
  return {
    endpoints: { name: backendNameOf({ object, port }), object, servers },
    use: { name, addresses, object, port, missed: forbiddenAddresses },
  };
}

/** The display name of the backend. */
export function backendNameOf({ object, port }: Pick<DnsNameUse, 'object' | 'port'>): string {
  return `${object.kind} ${objectKey(object)}:${port}`;
}

/** Returns a problem for each backend whose DNS name has no address, or addresses that it may not use. */
export function listDnsProblems(
  names: readonly DnsNameUse[],
): readonly { readonly object: string; readonly message: string }[] {
  return names.flatMap((use) => {
    const message = describeProblem(use, use.missed.join(', '));
    return message === undefined ? [] : { object: formatBackend(use), message };
  });
}

/**
 * Returns report entries that tell the controller of backends without any server. They list no addresses, because those
 * may differ between lookups.
 */
export function reportDnsProblems(names: readonly DnsNameUse[]): readonly (readonly [string, string])[] {
  return names.flatMap((use) => {
    const problem =
      use.missed.length === use.addresses?.length ? describeProblem(use, 'an address') : undefined;
    return problem === undefined
      ? []
      : [[dnsBackendKey(use.object, use.port), `${formatBackend(use)}: ${problem}`] as const];
  });
}

const formatBackend = ({ object }: DnsNameUse): string => `${object.kind} ${objectKey(object)}`;

function describeProblem(
  { name, addresses, object, port, missed: forbiddenAddresses }: DnsNameUse,
  addressText: string,
): string | undefined {
  const start = `${name} resolves to`;
  if (forbiddenAddresses.length === 0) return addresses?.length === 0 ? `${start} no address.` : undefined;
  return (
    `${start} ${addressText}, which namespace ${object.namespace} may not use on port ${port}. A server must lie in the ` +
    'realServerCIDRs of an AddressPool, and must be no reserved address or control port.'
  );
}
