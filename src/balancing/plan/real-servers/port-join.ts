import type { FieldProblem, RealServerSpec, VirtualPort } from '#api';
import type { Reason } from '#base';
import type { ForwardingMethod } from '#ipvs/pure';

/** A virtual port and the port that a RealServer serves it on. */
export interface MatchedPort {
  readonly virtual: VirtualPort;
  readonly port: number;
}

/** Either the matched ports of a RealServer (`matchedPorts`), or why they are rejected (`refused`). */
export type PortMatch =
  | { readonly kind: 'joined'; readonly ports: readonly MatchedPort[] }
  | { readonly kind: 'refused'; readonly problem: FieldProblem };

/**
 * Matches the ports of a RealServer with the virtual ports, by name. A RealServer without ports uses the virtual ports.
 * A single unnamed port matches the only virtual port. A RealServer with ports serves only those that it lists.
 * @param method with `Node`, packets go to the virtual port of a node, which knows the ports of its pods
 * @param isIntercepting whether the servers are transparent caches, which changes only the advice in a message
 */
export function matchServerPorts(
  ports: RealServerSpec['ports'],
  virtualPorts: readonly VirtualPort[],
  method: ForwardingMethod | 'Node',
  { isIntercepting = false }: { readonly isIntercepting?: boolean } = {},
): PortMatch {
  if (ports.length === 0) {
    return { kind: 'joined', ports: virtualPorts.map((virtual) => ({ virtual, port: virtual.port })) };
  }
  const matchedPorts: MatchedPort[] = [];
  for (const [index, { name, port }] of ports.entries()) {
    const virtual = findVirtualPort(name, virtualPorts);
    if (virtual === undefined)
      return rejectPort(index, 'name', 'PortNotFound', portNotFoundMessage(name, virtualPorts));
    if (method === 'Node') {
      matchedPorts.push({ virtual, port: virtual.port });
      continue;
    }
    if (method !== 'NAT' && port !== virtual.port) {
      return rejectPort(
        index,
        'port',
        'PortMismatch',
        `${port} differs from the virtual port ${virtual.port}, and ${method} delivers packets unchanged; ` +
          (isIntercepting
            ? `leave the port out, and redirect ${virtual.port} to ${port} on the cache.`
            : `let the real server listen on ${virtual.port}, or use NAT.`),
      );
    }
    if (virtual.endPort !== undefined && port !== virtual.port) {
      return rejectPort(
        index,
        'port',
        'PortMismatch',
        `${port} differs from ${virtual.port}, where the range ${virtual.port}-${virtual.endPort} begins; ranges keep their ports.`,
      );
    }
    matchedPorts.push({ virtual, port });
  }
  return { kind: 'joined', ports: matchedPorts };
}

/**
 * Returns the port of the real server for a firewall-mark service, which groups all virtual ports. The kernel has a
 * single port for each real server of such a service, and 0 keeps the port of the packet.
 */
export function findMarkServicePort(
  matchedPorts: readonly MatchedPort[],
  virtualPorts: readonly VirtualPort[],
): { readonly port: number } | { readonly problem: FieldProblem } {
  const missing = virtualPorts.find((virtual) => !matchedPorts.some((join) => join.virtual === virtual));
  if (missing !== undefined) {
    const message =
      `The list lacks ${describe(missing)}; with portGrouping Together every real server serves every port. ` +
      'Add it, or leave ports out.';
    return { problem: { path: ['spec', 'ports'], reason: 'PortMissing', message } };
  }
  if (matchedPorts.every(({ virtual, port }) => virtual.port === port)) return { port: 0 };
  const ports = new Set(matchedPorts.map(({ port }) => port));
  const [onlyPort] = ports;
  if (
    ports.size === 1 &&
    onlyPort !== undefined &&
    matchedPorts.every(({ virtual }) => virtual.endPort === undefined)
  ) {
    return { port: onlyPort };
  }
  const message =
    'Several virtual ports are mapped to several other ports, which one service for all ports cannot do; ' +
    'keep the virtual ports, map all to one, or use portGrouping Separate.';
  return { problem: { path: ['spec', 'ports'], reason: 'PortRemapImpossible', message } };
}

function findVirtualPort(
  name: string | undefined,
  virtualPorts: readonly VirtualPort[],
): VirtualPort | undefined {
  if (name === undefined) return virtualPorts.length === 1 ? virtualPorts[0] : undefined;
  return virtualPorts.find((virtual) => virtual.name === name);
}

export function portNotFoundMessage(name: string | undefined, virtualPorts: readonly VirtualPort[]): string {
  const known = virtualPorts.map(describe).join(', ');
  return name === undefined
    ? `The port needs a name, because the VirtualService has several ports: ${known}.`
    : `The VirtualService has no port named ${name}; it has ${known}.`;
}

function describe({ name, protocol, port, endPort }: VirtualPort): string {
  const range = endPort === undefined ? `${port}` : `${port}-${endPort}`;
  return name === undefined ? `${range}/${protocol} (without a name)` : `${name} (${range}/${protocol})`;
}

function rejectPort(index: number, field: string, reason: Reason, message: string): PortMatch {
  return { kind: 'refused', problem: { path: ['spec', 'ports', index, field], reason, message } };
}
