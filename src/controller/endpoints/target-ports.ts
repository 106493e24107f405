/**
 * This file resolves the `targetPort` of a VirtualService's ports. RealServerSlices get only port numbers, so directors
 * need not know that field.
 */
import type { VirtualPort } from '#api';
import type { PodRecord } from '#cluster';
import { describeMissingPorts, type FoundPorts } from './container-ports.ts';
import type { VirtualPortFields, SlicePort } from './join-slice-ports.ts';

export type TargetedPort = VirtualPortFields & Pick<VirtualPort, 'targetPort'>;

/**
 * Gives the accepted virtual ports (those in the status) their target ports from the spec. While an edit waits or is
 * rejected, the spec has other ports. An accepted port that the spec no longer has keeps the target port of the stored
 * slices.
 */
export function withTargetPorts(
  accepted: readonly VirtualPortFields[],
  requested: readonly VirtualPort[],
  stored: () => readonly SlicePort[],
): readonly TargetedPort[] {
  return accepted.map((virtual) => {
    const sameProtocol = requested.filter(({ protocol }) => protocol === virtual.protocol);
    const inSpec =
      sameProtocol.find(({ port }) => port === virtual.port) ??
      sameProtocol.find(({ name }) => name === virtual.name);
    const targetPort =
      inSpec === undefined ? stored().find(({ name }) => name === virtual.name)?.port : inSpec.targetPort;
    return { ...virtual, targetPort };
  });
}

const noTargetPorts: FoundPorts = { ports: [], missingPortsText: undefined };

/**
 * Looks up the target port of each virtual port for one server. The list is empty if no virtual port has a
 * `targetPort`.
 * @param pod undefined for a static address
 */
export function findTargetPorts(
  virtualPorts: readonly TargetedPort[],
  pod: PodRecord | undefined,
): FoundPorts {
  if (virtualPorts.every(({ targetPort }) => targetPort === undefined)) return noTargetPorts;
  const ports: SlicePort[] = [];
  const missing: string[] = [];
  for (const { name, protocol, port: virtual, targetPort = virtual } of virtualPorts) {
    const port =
      typeof targetPort === 'number'
        ? targetPort
        : pod?.namedPorts?.find(
            (namedPort) => namedPort.name === targetPort && namedPort.protocol === protocol,
          )?.port;
    if (port === undefined) missing.push(`${targetPort}/${protocol}`);
    else ports.push({ ...(name !== undefined && { name }), port });
  }
  return { ports, missingPortsText: describeMissingPorts(missing, pod) };
}

/**
 * Adds the target ports of the virtual ports that no port of the Service matches.
 * @returns undefined if the endpoint serves no port
 */
export function completePorts(
  matched: readonly SlicePort[] | undefined,
  virtualPorts: readonly TargetedPort[],
  pod: PodRecord | undefined,
): readonly SlicePort[] | undefined {
  const unmatched = virtualPorts.filter(({ name }) => matched?.some((port) => port.name === name) !== true);
  const added = findTargetPorts(
    unmatched.filter(({ targetPort }) => targetPort !== undefined),
    pod,
  ).ports;
  if (added.length === 0) return matched;
  // A port without a name must be the only port of a slice. So it is repeated under the name of each virtual port that
  // has no other target.
  const withoutTarget = unmatched.filter(({ targetPort }) => targetPort === undefined);
  const named = (matched ?? []).flatMap((port) =>
    port.name === undefined ? withoutTarget.map(({ name }) => ({ name, ...port })) : port,
  );
  return [...named, ...added];
}
