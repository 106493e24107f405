/** Resolves `targetPort` of the virtual ports. Slices get only numbers, so directors need not know the field. */
import type { VirtualPort } from '#api';
import type { PodRecord } from '#cluster';
import { describeLack, type FoundPorts } from './container-ports.ts';
import type { JoinablePort, SlicePort } from './join-slice-ports.ts';

export type TargetedPort = JoinablePort & Pick<VirtualPort, 'targetPort'>;

/**
 * Gives the accepted ports their target ports. They differ from the requested ones while an edit waits or is refused,
 * and one that the spec no longer has keeps the target port of its slices.
 */
export function withTargetPorts(
  accepted: readonly JoinablePort[],
  requested: readonly VirtualPort[],
  stored: () => readonly SlicePort[],
): readonly TargetedPort[] {
  return accepted.map((virtual) => {
    const alike = requested.filter(({ protocol }) => protocol === virtual.protocol);
    const own =
      alike.find(({ port }) => port === virtual.port) ?? alike.find(({ name }) => name === virtual.name);
    const targetPort =
      own === undefined ? stored().find(({ name }) => name === virtual.name)?.port : own.targetPort;
    return { ...virtual, targetPort };
  });
}

const unchanged: FoundPorts = { ports: [], lack: undefined };

/** @param pod undefined for a static address */
export function findTargetPorts(
  virtualPorts: readonly TargetedPort[],
  pod: PodRecord | undefined,
): FoundPorts {
  if (virtualPorts.every(({ targetPort }) => targetPort === undefined)) return unchanged;
  const ports: SlicePort[] = [];
  const missing: string[] = [];
  for (const { name, protocol, port: virtual, targetPort = virtual } of virtualPorts) {
    const port =
      typeof targetPort === 'number'
        ? targetPort
        : pod?.namedPorts?.find((one) => one.name === targetPort && one.protocol === protocol)?.port;
    if (port === undefined) missing.push(`${targetPort}/${protocol}`);
    else ports.push({ ...(name !== undefined && { name }), port });
  }
  return { ports, lack: describeLack(missing, pod) };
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
  const open = virtualPorts.filter(({ name }) => matched?.some((one) => one.name === name) !== true);
  const added = findTargetPorts(
    open.filter(({ targetPort }) => targetPort !== undefined),
    pod,
  ).ports;
  if (added.length === 0) return matched;
  // A port without a name cannot stand beside others, so it takes the names that are left.
  const left = open.filter(({ targetPort }) => targetPort === undefined);
  const named = (matched ?? []).flatMap((one) =>
    one.name === undefined ? left.map(({ name }) => ({ name, ...one })) : one,
  );
  return [...named, ...added];
}
