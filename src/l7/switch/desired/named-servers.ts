import type { ObjectRef } from '#api';
import { ipFamily, objectKey, type IpAddress } from '#base';
import { dnsBackendKey } from '#cluster';
import type { Endpoints, FoundBackend, SwitchWorld } from './switch-world.ts';

/** A backend's use of a DNS name. */
export interface NameUse {
  readonly name: string;
  /** Undefined until the name is resolved. */
  readonly addresses: readonly IpAddress[] | undefined;
  readonly object: ObjectRef;
  readonly port: number;
  /** The addresses that get no requests, because its namespace may not use them. */
  readonly missed: readonly IpAddress[];
}

/** Whoever controls a name chooses its addresses, so each must pass the rule for static servers. */
export function findNamedServers(
  { ref, port: { port } }: FoundBackend,
  { name, addresses }: Pick<NameUse, 'name' | 'addresses'>,
  world: Pick<SwitchWorld, 'mayServe'>,
): { readonly endpoints: Endpoints; readonly use: NameUse } {
  const { namespace } = ref;
  const object = { kind: ref.isHost === true ? 'Host' : 'Service', namespace, name: ref.name };
  const allowed = addresses?.filter((ip) => world.mayServe(namespace, { ip, port })) ?? [];
  const rejected = addresses?.filter((ip) => !allowed.includes(ip)) ?? [];
  // A server with an address of each family must not count twice.
  const [family] = allowed.map(ipFamily).toSorted();
  const servers = allowed.filter((ip) => ipFamily(ip) === family).map((ip) => ({ ip, port }));
  const missed = rejected.filter((ip) => family === undefined || ipFamily(ip) === family);
  return {
    endpoints: { name: backendNameOf({ object, port }), object, servers },
    use: { name, addresses, object, port, missed },
  };
}

/** The display name of the backend. */
export function backendNameOf({ object, port }: Pick<NameUse, 'object' | 'port'>): string {
  return `${object.kind} ${objectKey(object)}:${port}`;
}

/** Names the backend in each problem. */
export function listNameProblems(
  names: readonly NameUse[],
): readonly { readonly object: string; readonly message: string }[] {
  return names.flatMap((use) => {
    const message = describeProblem(use, use.missed.join(', '));
    return message === undefined ? [] : { object: formatUser(use), message };
  });
}

/** Tells the controller of backends without any server. It lists no addresses, which may differ between lookups. */
export function reportNameProblems(names: readonly NameUse[]): readonly (readonly [string, string])[] {
  return names.flatMap((use) => {
    const problem =
      use.missed.length === use.addresses?.length ? describeProblem(use, 'an address') : undefined;
    return problem === undefined
      ? []
      : [[dnsBackendKey(use.object, use.port), `${formatUser(use)}: ${problem}`] as const];
  });
}

const formatUser = ({ object }: NameUse): string => `${object.kind} ${objectKey(object)}`;

function describeProblem(
  { name, addresses, object, port, missed }: NameUse,
  what: string,
): string | undefined {
  const start = `${name} resolves to`;
  if (missed.length === 0) return addresses?.length === 0 ? `${start} no address.` : undefined;
  return (
    `${start} ${what}, which namespace ${object.namespace} may not use on port ${port}. A server must lie in the ` +
    'realServerCIDRs of an AddressPool, and must be no reserved address or control port.'
  );
}
