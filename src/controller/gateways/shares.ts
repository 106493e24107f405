import type { Backend } from '#gateway';

/**
 * A part of the clients of one listener: it goes to a port of a Service (`served`), or its connections are `refused`.
 */
export type Share =
  | {
      readonly kind: 'served';
      readonly namespace: string;
      readonly service: string;
      /** The port of the Service. */
      readonly port: number;
      readonly weight: number;
    }
  | { readonly kind: 'refused'; readonly weight: number };

/** The maximum weight of a RealServer. A route's weight can be a thousand times larger. */
const maxWeight = 1000;

/**
 * Divides a listener's clients among the backends of its route. The weights of a Service that is listed twice add up.
 * The connections of a backend that does not exist, or has no usable server, are refused instead of redistributed. If
 * there is no other backend, IPVS itself refuses all clients.
 */
export function divideAmongBackends(
  backends: readonly Backend[],
  takesClients: (backend: Extract<Backend, { kind: 'found' }>) => boolean,
): readonly Share[] {
  const served = new Map<string, Extract<Share, { kind: 'served' }>>();
  let refusedWeight = 0;
  let isAnyServed = false;
  for (const backend of backends) {
    const { namespace, name, weight } = backend.ref;
    if (backend.kind === 'invalid') {
      refusedWeight += weight;
      continue;
    }
    const { port } = backend.port;
    const key = `${namespace}/${name} ${port}`;
    const earlierWeight = served.get(key)?.weight ?? 0;
    served.set(key, { kind: 'served', namespace, service: name, port, weight: earlierWeight + weight });
    if (!takesClients(backend)) refusedWeight += weight;
    else if (weight > 0) isAnyServed = true;
  }
  const shares: readonly Share[] = [
    ...served.values(),
    ...(refusedWeight > 0 && isAnyServed ? [{ kind: 'refused', weight: refusedWeight } as const] : []),
  ];
  const largest = Math.max(maxWeight, ...shares.map(({ weight }) => weight));
  return shares.map((share) => ({
    ...share,
    weight: share.weight === 0 ? 0 : Math.max(1, Math.round((share.weight * maxWeight) / largest)),
  }));
}
