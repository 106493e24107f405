import type { RealServerSpec } from '#api';
import type { PodRecord } from '#cluster';
import type { VirtualPortFields, SlicePort } from './join-slice-ports.ts';

export interface FoundPorts {
  readonly ports: readonly SlicePort[];
  /** A phrase for messages that names the ports that the server lacks. Undefined if it has all. */
  readonly missingPortsText: string | undefined;
}

/**
 * Looks up the `containerPorts` of a RealServer, which are port names, in one pod. Slices get only the numbers, so
 * directors need not know the field.
 * @param virtualPorts the ports of the VirtualService, or undefined if they are not known yet
 */
export function findContainerPorts(
  wanted: NonNullable<RealServerSpec['containerPorts']>,
  pod: PodRecord,
  virtualPorts: readonly VirtualPortFields[] = [],
): FoundPorts {
  const ports: SlicePort[] = [];
  const missing: string[] = [];
  for (const { name, virtualPort } of wanted) {
    const isOnlyPair = virtualPort === undefined && wanted.length === 1 && virtualPorts.length <= 1;
    const virtualPortName = isOnlyPair ? virtualPorts[0]?.name : (virtualPort ?? name);
    // `plan` reports a virtual port that does not exist.
    const protocol = virtualPorts.find((port) => port.name === virtualPortName)?.protocol;
    const found = pod.namedPorts?.find(
      (port) => port.name === name && port.protocol === (protocol ?? port.protocol),
    );
    if (found === undefined) missing.push(protocol === undefined ? name : `${name}/${protocol}`);
    else ports.push({ ...(virtualPortName !== undefined && { name: virtualPortName }), port: found.port });
  }
  return { ports, missingPortsText: describeMissingPorts(missing, pod) };
}

export function describeMissingPorts(
  missing: readonly string[],
  pod: PodRecord | undefined,
): string | undefined {
  if (missing.length === 0) return undefined;
  const known = (pod?.namedPorts ?? [])
    .slice(0, 8)
    .map(({ name, protocol }) => `${name}/${protocol}`)
    .join(', ');
  const advice =
    pod === undefined ? 'it is no pod; list its numbers under ports' : `its named ports: ${known || 'none'}`;
  return `has no container port ${missing.join(', ')} (${advice})`;
}
