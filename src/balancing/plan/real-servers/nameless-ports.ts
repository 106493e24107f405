import { type RealServerResource, type RealServerSliceResource } from '#api';
import type { RejectionList } from '../rejections.ts';
import type { VirtualServiceDraft } from '../types.ts';
import { isGenerated } from './generated-server.ts';

/**
 * A target port needs no name while the VirtualService has one port. So that a second port does not take the servers
 * from the first, such a target port goes on serving the virtual port with its number, or else the first one. It stays
 * an error if that port has other servers, whose clients a wrong guess would harm.
 */
export function nameTargetPorts(
  { resource: { spec }, owner }: VirtualServiceDraft,
  realServers: readonly RealServerResource[],
  slices: readonly RealServerSliceResource[],
  refusals: RejectionList,
): readonly RealServerSliceResource[] {
  if (spec.ports.length === 1 || spec.portGrouping === 'Together' || !slices.some(isNameless)) return slices;
  const owners = new Map(realServers.map((one) => [one.metadata.name, one]));
  const chosenBy = (slice: RealServerSliceResource): string | undefined =>
    owners.get(slice.spec.realServerName)?.spec.virtualServiceRef?.port;
  const nameless = new Set(slices.filter((slice) => isNameless(slice) && chosenBy(slice) === undefined));
  const [port, another] = new Set([...nameless].map((slice) => slice.spec.ports[0]?.port));
  const { name } = spec.ports.find((virtual) => virtual.port === port) ?? spec.ports[0] ?? {};
  const serves = (slice: RealServerSliceResource): boolean =>
    (chosenBy(slice) ?? name) === name &&
    (slice.spec.ports.length === 0 || slice.spec.ports.some((one) => (one.name ?? name) === name));
  if (
    port === undefined ||
    another !== undefined ||
    slices.some((slice) => !nameless.has(slice) && serves(slice))
  )
    return slices;
  const warned = new Set([...nameless].flatMap((slice) => owners.get(slice.spec.realServerName) ?? []));
  if ([...warned].some(isGenerated)) return slices;
  for (const { metadata } of warned)
    refusals.warn({
      object: owner,
      path: ['spec', 'ports'],
      reason: 'PortNotFound',
      message:
        `The target port ${port} of RealServer ${metadata.name} has no name, so it serves only the port ${name}. ` +
        'Name it after its virtual port, or set virtualServiceRef.port.',
    });
  return slices.map((slice) =>
    nameless.has(slice) ? { ...slice, spec: { ...slice.spec, ports: [{ name, port }] } } : slice,
  );
}

function isNameless({ spec: { ports } }: RealServerSliceResource): boolean {
  return ports.length === 1 && ports[0]?.name === undefined;
}
