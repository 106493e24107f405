import type { RealServerResource } from '#api';
import type { Reason } from '#base';
import type { ServicePort, ServicePortsRecord } from '#cluster';
import type { VirtualPortFields } from './join-slice-ports.ts';

/** The port of a Service that a RealServer names, and the virtual port that it serves. */
export type ServicePortChoice =
  | { readonly kind: 'found'; readonly port: ServicePort; readonly virtualPort: VirtualPortFields }
  | { readonly kind: 'absent'; readonly absence: { readonly reason: Reason; readonly message: string } };

/**
 * Finds the port that `serviceRef.port` refers to. TCP and UDP ports may share a number, so the virtual port's protocol
 * decides.
 * @param virtualPorts the ports that the RealServer serves, or undefined if not known yet
 * @returns undefined if the RealServer names no port, so that ports are matched by name
 */
export function findServicePort(
  { metadata, spec }: RealServerResource,
  virtualPorts: readonly VirtualPortFields[] | undefined,
  service: ServicePortsRecord | undefined,
): ServicePortChoice | undefined {
  const { name = '', namespace = metadata.namespace, port: desiredPort } = spec.serviceRef ?? {};
  if (desiredPort === undefined) return undefined;
  const absent = (reason: Reason, message: string): ServicePortChoice => ({
    kind: 'absent',
    absence: { reason, message },
  });
  // If several virtual ports are possible, the one with the same number as the Service port is chosen. So adding a
  // second virtual port does not take the servers from the first.
  const sameNumber = virtualPorts?.filter(({ port }) => port === desiredPort) ?? [];
  const [virtualPort, another] = sameNumber.length === 1 ? sameNumber : (virtualPorts ?? []);
  if (virtualPort === undefined)
    return absent(
      'VirtualPortNotFound',
      'The VirtualService does not have the port that these servers serve.',
    );
  if (another !== undefined)
    return absent(
      'VirtualPortNotChosen',
      `serviceRef.port is for one virtual port, and the VirtualService has ${virtualPorts?.length}; set virtualServiceRef.port.`,
    );
  if (service === undefined)
    return absent('ServiceNotFound', `Namespace ${namespace} has no Service ${name}.`);
  const port = service.ports.find(
    (servicePort) => servicePort.port === desiredPort && servicePort.protocol === virtualPort.protocol,
  );
  if (port !== undefined) return { kind: 'found', port, virtualPort };
  const existingPorts =
    service.ports.map((servicePort) => `${servicePort.port}/${servicePort.protocol}`).join(', ') || 'none';
  return absent(
    'ServicePortNotFound',
    `Service ${name} has no port ${desiredPort}/${virtualPort.protocol}; it has ${existingPorts}.`,
  );
}
