import type { RealServerResource, RealServerSliceSpec } from '#api';
import type { EndpointPort, EndpointSliceRecord, ServicePort } from '#cluster';
import { isGatewayServer } from '#plan';

export type SlicePort = RealServerSliceSpec['ports'][number];

/** The fields of a virtual port that matter here. */
export interface VirtualPortFields {
  readonly name?: string | undefined;
  readonly protocol: string;
  readonly port: number;
  /** Last port of a range. */
  readonly endPort?: number | undefined;
}

/**
 * Matches the ports of an EndpointSlice with the virtual ports, and names them after these. Ports in the RealServer
 * win, because a user chose them. Otherwise the names decide, and a single port matches a single virtual port.
 *
 * @param virtualPorts undefined: not known yet, so every port with a name is kept.
 * @returns undefined: no port of the slice matches.
 */
export function matchSlicePorts(
  realServer: RealServerResource,
  slice: Pick<EndpointSliceRecord, 'ports'>,
  virtualPorts: readonly VirtualPortFields[] | undefined,
): readonly SlicePort[] | undefined {
  const { spec } = realServer;
  if (spec.ports.length > 0) return spec.ports;
  if (virtualPorts === undefined) {
    return slice.ports.flatMap(({ name, port }) =>
      port === undefined ? [] : [{ ...(name === '' ? {} : { name }), port }],
    );
  }
  const joined = virtualPorts.flatMap((virtual): SlicePort[] => {
    const found = findPort(slice.ports, virtual, virtualPorts.length === 1);
    if (found === undefined) return [];
    const name = virtual.name === undefined ? {} : { name: virtual.name };
    return [{ ...name, port: found.port ?? virtual.port }];
  });
  if (joined.length > 0) return joined;
  // A port without a name is passed on as it is, and `plan` decides which of several virtual ports it serves.
  const { port } =
    slice.ports.find(
      ({ name, protocol }) =>
        name === '' && virtualPorts.some((virtualPort) => virtualPort.protocol === protocol),
    ) ?? {};
  // A RealServer that the controller has generated for a Gateway (`isGatewayServer`) gets no such fallback.
  return port === undefined || isGatewayServer(realServer) ? undefined : [{ port }];
}

/**
 * Finds a Service port in an EndpointSlice by name. After a port is renamed, Kubernetes updates the slices a moment
 * later, and until then the target port number is matched.
 * @param servicePorts all ports of the Service
 */
export function findTargetPort(
  slice: Pick<EndpointSliceRecord, 'ports'>,
  { name = '', protocol, targetPort }: ServicePort,
  servicePorts: readonly ServicePort[],
): EndpointPort | undefined {
  const sameProtocol = slice.ports.filter((port) => port.protocol === protocol);
  const named = sameProtocol.find((port) => port.name === name);
  if (named !== undefined || targetPort === undefined) return named;
  const names = new Set(servicePorts.map((port) => port.name ?? ''));
  return sameProtocol.find((port) => !names.has(port.name) && port.port === targetPort);
}

/**
 * Returns the port of the pods behind one port of their Service, as a list of one entry that is named after the virtual
 * port. Returns undefined if the EndpointSlice lacks that port.
 */
export function matchTargetPort(
  slice: Pick<EndpointSliceRecord, 'ports'>,
  servicePort: ServicePort,
  {
    virtualPort,
    servicePorts,
  }: { readonly virtualPort: VirtualPortFields; readonly servicePorts: readonly ServicePort[] },
): readonly SlicePort[] | undefined {
  const found = findTargetPort(slice, servicePort, servicePorts);
  if (found === undefined) return undefined;
  const name = virtualPort.name === undefined ? {} : { name: virtualPort.name };
  return [{ ...name, port: found.port ?? servicePort.port }];
}

function findPort(
  ports: readonly EndpointPort[],
  virtual: VirtualPortFields,
  isOnlyVirtualPort: boolean,
): EndpointPort | undefined {
  const sameProtocol = ports.filter(({ protocol }) => protocol === virtual.protocol);
  const named = sameProtocol.find(({ name }) => name === (virtual.name ?? ''));
  if (named !== undefined) return named;
  return isOnlyVirtualPort && sameProtocol.length === 1 ? sameProtocol[0] : undefined;
}
