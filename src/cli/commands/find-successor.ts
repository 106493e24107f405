import { listNodePoolAddresses, readDirectorStatus } from '#api';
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

/**
 * The note that a drained director also refuses its own host. It goes to stdout, because scripts take any text on
 * stderr as a reason to stop.
 */
export const localClientsRefusedNote =
  'It also refuses the connections of its own host to VIPs.\n"lvs-operator drain --help" has a way around that.\n';

const maxWarnings = 5;

/**
 * Returns warnings about what clients would lose if the other directors took over from this one. The text is empty if
 * the user may not list Directors.
 */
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
  const director = directors.find(({ metadata }) => metadata.name === name);
  if (director === undefined) return '';
  const others = directors.filter((other) => other !== director && canServe(other));
  if (others.length === 0) return noSuccessorWarning;
  const alreadyUnserved = listUnserved(director);
  const [ownExcluded = [], firstOtherExcluded = [], ...rest] = [director, ...others].map(listExcludedVips);
  const excludedWarnings = firstOtherExcluded
    .filter((ip) => !ownExcluded.includes(ip) && rest.every((list) => list.includes(ip)))
    .map(
      (ip) => `Warning: allowedNodes lets no other working director take ${ip}, so its clients will fail.\n`,
    );
  const unserved = others.flatMap((other) =>
    [...listUnserved(other)]
      .filter(([object]) => !alreadyUnserved.has(object))
      .map(
        ([object, reason]) =>
          `Warning: Director ${other.metadata.name} cannot serve ${object} (${reason}), so its clients may fail.\n`,
      ),
  );
  const lines = [...excludedWarnings, ...unserved];
  return (
    lines.slice(0, maxWarnings).join('') +
    (lines.length > maxWarnings ? '"lvs-operator status" lists more.\n' : '')
  );
}

/**
 * Says which addresses of its node a drained director goes on serving.
 * @throws if the user may not read the AddressPools or the Node
 */
export async function describeServedNodeAddresses(
  { client }: ClusterConnection,
  name: string,
): Promise<string> {
  const pools = (await client.listPage(addressPoolType, {}, {})).items as readonly KubeObject[];
  const listed = listNodePoolAddresses(pools.map((pool) => parserOf('AddressPool')(pool)));
  const { addresses } = parseNode(await client.get(nodeType, { name }, {}));
  const servedAddresses = addresses.filter((ip) => listed.includes(ip)).join(' and ');
  return (
    servedAddresses &&
    `That applies to VIPs only: it keeps serving its node's own address ${servedAddresses}.\n`
  );
}

/** The objects that a director rejects or has no working server for, with the reasons. */
function listUnserved({ status }: KubeObject): ReadonlyMap<string, string> {
  // `refused` lists the objects that the director has rejected.
  const { refused, failingServices } = readDirectorStatus({
    status: status as Readonly<Record<string, unknown>>,
  });
  const down = failingServices.filter(({ reason }) => lookUpReason(reason).severity === 'error');
  return new Map([...down, ...refused].map(({ object, reason }) => [object, reason]));
}

/** Lists the VIPs that a director may not hold, because the `allowedNodes` of their pool exclude it. */
function listExcludedVips({ status }: KubeObject): readonly string[] {
  const { addressRoles } = readDirectorStatus({ status: status as Readonly<Record<string, unknown>> });
  return addressRoles.flatMap(({ ip, role }) => (role === 'Excluded' ? ip : []));
}

function canServe({ spec, status }: KubeObject): boolean {
  const { maintenance } = (spec ?? {}) as { readonly maintenance?: { readonly drain?: boolean } };
  const { conditions } = readDirectorStatus({ status: status as Readonly<Record<string, unknown>> });
  return (
    maintenance?.drain !== true &&
    conditions.some((condition) => condition.type === 'Ready' && condition.status === 'True')
  );
}
