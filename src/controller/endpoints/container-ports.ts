import type { RealServerSpec } from '#api';
import type { PodRecord } from '#cluster';
import type { JoinablePort, SlicePort } from './join-slice-ports.ts';

/**
 * Looks up `containerPorts` in one pod. Slices get only the numbers, so directors need not know the field.
 * @param virtualPorts undefined if they are not known yet
 * @returns the ports that the pod has, and a phrase for those that it lacks
 */
export function findContainerPorts(
  wanted: NonNullable<RealServerSpec['containerPorts']>,
  { namedPorts = [] }: PodRecord,
  virtualPorts: readonly JoinablePort[] = [],
): { readonly ports: readonly SlicePort[]; readonly lack: string | undefined } {
  const ports: SlicePort[] = [];
  const missing: string[] = [];
  for (const { name, virtualPort } of wanted) {
    const isOnlyPair = virtualPort === undefined && wanted.length === 1 && virtualPorts.length <= 1;
    const served = isOnlyPair ? virtualPorts[0]?.name : (virtualPort ?? name);
    // `plan` reports a virtual port that does not exist.
    const protocol = virtualPorts.find((one) => one.name === served)?.protocol;
    const found = namedPorts.find((one) => one.name === name && one.protocol === (protocol ?? one.protocol));
    if (found === undefined) missing.push(protocol === undefined ? name : `${name}/${protocol}`);
    else ports.push({ ...(served !== undefined && { name: served }), port: found.port });
  }
  if (missing.length === 0) return { ports, lack: undefined };
  const known =
    namedPorts
      .slice(0, 8)
      .map(({ name, protocol }) => `${name}/${protocol}`)
      .join(', ') || 'none';
  return { ports, lack: `has no container port ${missing.join(', ')} (its named ports: ${known})` };
}
