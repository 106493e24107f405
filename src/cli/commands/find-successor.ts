import { listNodeAddresses, readDirectorStatus } from '#api';
import { lookUpReason } from '#base';
import {
  addressPoolType,
  directorType,
  nodeType,
  parseNode,
  parserOf,
  type ClusterConnection,
} from '#cluster';
import { isKubeError, type KubeObject } from '#kube';

export const noSuccessorWarning =
  'No other director is known to take over, so new clients may be rejected until the undrain.\n';

/** It goes to stdout, because scripts take any text on stderr for a reason not to go on. */
export const ownHostNote =
  'It also refuses the connections of its own host to VIPs.\n"lvs-operator drain --help" has a way around that.\n';

const mostNamed = 5;

/** Says what clients would lose if the others took over from a director. Empty if the user may not list Directors. */
export async function warnBeforeDrain(
  { client }: Pick<ClusterConnection, 'client'>,
  name: string,
): Promise<string> {
  let directors: readonly KubeObject[];
  try {
    directors = (await client.listPage(directorType, {}, {})).items as readonly KubeObject[];
  } catch (error) {
    if (!isKubeError(error)) throw error;
    return '';
  }
  const own = directors.find(({ metadata }) => metadata.name === name);
  if (own === undefined) return '';
  const others = directors.filter((one) => one !== own && canServe(one));
  if (others.length === 0) return noSuccessorWarning;
  const lostHere = listUnserved(own);
  const [ownExcluded = [], first = [], ...rest] = [own, ...others].map(listExcluded);
  const orphans = first
    .filter((ip) => !ownExcluded.includes(ip) && rest.every((list) => list.includes(ip)))
    .map(
      (ip) => `Warning: allowedNodes lets no other working director take ${ip}, so its clients will fail.\n`,
    );
  const unserved = others.flatMap((other) =>
    [...listUnserved(other)]
      .filter(([object]) => !lostHere.has(object))
      .map(
        ([object, reason]) =>
          `Warning: Director ${other.metadata.name} cannot serve ${object} (${reason}), so its clients may fail.\n`,
      ),
  );
  const lines = [...orphans, ...unserved];
  return (
    lines.slice(0, mostNamed).join('') +
    (lines.length > mostNamed ? '"lvs-operator status" lists more.\n' : '')
  );
}

/** Says which addresses of its node a drained director goes on serving. @throws if the user may not read them */
export async function noteNodeAddresses({ client }: ClusterConnection, name: string): Promise<string> {
  const pools = (await client.listPage(addressPoolType, {}, {})).items as readonly KubeObject[];
  const listed = listNodeAddresses(pools.map((pool) => parserOf('AddressPool')(pool)));
  const { addresses } = parseNode(await client.get(nodeType, { name }, {}));
  const own = addresses.filter((ip) => listed.includes(ip)).join(' and ');
  return own && `That applies to VIPs only: it keeps serving its node's own address ${own}.\n`;
}

/** The objects that a director rejects or has no working server for, with the reasons. */
function listUnserved({ status }: KubeObject): ReadonlyMap<string, string> {
  const { refused, failingServices } = readDirectorStatus({
    status: status as Readonly<Record<string, unknown>>,
  });
  const down = failingServices.filter(({ reason }) => lookUpReason(reason).severity === 'error');
  return new Map([...down, ...refused].map(({ object, reason }) => [object, reason]));
}

function listExcluded({ status }: KubeObject): readonly string[] {
  const { addressRoles } = readDirectorStatus({ status: status as Readonly<Record<string, unknown>> });
  return addressRoles.flatMap(({ ip, role }) => (role === 'Excluded' ? ip : []));
}

function canServe({ spec, status }: KubeObject): boolean {
  const { maintenance } = (spec ?? {}) as { readonly maintenance?: { readonly drain?: boolean } };
  const { conditions } = readDirectorStatus({ status: status as Readonly<Record<string, unknown>> });
  return (
    maintenance?.drain !== true && conditions.some((one) => one.type === 'Ready' && one.status === 'True')
  );
}
