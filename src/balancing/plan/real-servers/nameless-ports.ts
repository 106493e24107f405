import type { RealServerResource, RealServerSliceResource, VirtualPort } from '#api';
import { isEqualJson } from '#base';
import type { RejectionList } from '../rejections.ts';
import type { VirtualServicePlan } from '../types.ts';
import { isGatewayServer } from './generated-server.ts';

/**
 * Assigns nameless target ports to virtual ports. A target port needs no name while the VirtualService has one port,
 * and adding a second port must not take the servers from the first. So a nameless target port serves the port that was
 * once the only one (`originalPort`). It also serves every port that has no other servers, because that can harm no
 * client. If neither exists, as on a new host, it serves the virtual ports that other RealServers map to the same
 * target port.
 */
export function nameTargetPorts(
  { resource: { spec }, owner, originalPort }: VirtualServicePlan,
  realServers: readonly RealServerResource[],
  slices: readonly RealServerSliceResource[],
  rejections: RejectionList,
): readonly RealServerSliceResource[] {
  if (spec.ports.length === 1 || !slices.some(isNameless)) return slices;
  const owners = new Map(realServers.map((realServer) => [realServer.metadata.name, realServer]));
  const referencedPortOf = (slice: RealServerSliceResource): string | undefined =>
    owners.get(slice.spec.realServerName)?.spec.virtualServiceRef?.port;
  const isAmbiguous = (slice: RealServerSliceResource): boolean =>
    isNameless(slice) && referencedPortOf(slice) === undefined;
  if (!slices.some(isAmbiguous)) return slices;
  const serves = (slice: RealServerSliceResource, { name }: VirtualPort): boolean =>
    (referencedPortOf(slice) ?? name) === name &&
    (slice.spec.ports.length === 0 ||
      slice.spec.ports.some((targetPort) => (targetPort.name ?? name) === name));
  const unservedPorts = spec.ports.filter((port) =>
    slices.every((slice) => isAmbiguous(slice) || !serves(slice, port)),
  );
  const assignablePorts = spec.ports.filter(
    (virtual) => virtual.port === originalPort || unservedPorts.includes(virtual),
  );
  const messages = new Set<string>();
  const named = slices.map((slice) => {
    const [server, port] = [owners.get(slice.spec.realServerName), slice.spec.ports[0]?.port];
    if (server === undefined || port === undefined || !isAmbiguous(slice) || isGatewayServer(server))
      return slice;
    const isNat = (server.spec.forwarding ?? spec.forwarding).method === 'NAT';
    const hasSameTarget = ({ name }: VirtualPort): boolean =>
      slices.some((other) =>
        other.spec.ports.some((targetPort) => targetPort.name === name && targetPort.port === port),
      );
    // Chooses the virtual ports for this target port. Only NAT can change a port, and not that of a range.
    const choose = (preferred: readonly VirtualPort[]): readonly VirtualPort[] =>
      (preferred.length > 0 ? preferred : spec.ports.filter(hasSameTarget)).filter(
        (virtual) => virtual.port === port || (isNat && virtual.endPort === undefined),
      );
    const ports = choose(assignablePorts).map(({ name }) => ({ name, port }));
    if (ports.length === 0) return slice;
    const afterReinstall = isEqualJson(choose(assignablePorts), choose(unservedPorts))
      ? ''
      : ` Port ${originalPort} was the only port once. A director that has not seen that, as after a reinstall, would choose other ports or none.`;
    messages.add(
      `The target port ${port} of RealServer ${server.metadata.name} has no name, so it can get the clients of every ` +
        `port that has no other servers.${afterReinstall} Name it after its virtual port, or set virtualServiceRef.port.`,
    );
    return { ...slice, spec: { ...slice.spec, ports } };
  });
  for (const message of messages)
    rejections.warn({ object: owner, path: ['spec', 'ports'], reason: 'PortNotFound', message });
  return named;
}

function isNameless({ spec: { ports } }: RealServerSliceResource): boolean {
  return ports.length === 1 && ports[0]?.name === undefined;
}
