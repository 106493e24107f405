import { objectKey, type ObjectKey, type ObjectName } from '#base';
import type { GatewayListener, GatewayRecord } from '#cluster';
import { shortHash } from '../endpoints/slice-names.ts';
import { portNameOf } from '#gateway';

/** A port of a Service. */
export interface ServicePortRef {
  readonly namespace: string;
  readonly service: string;
  readonly port: number;
}

/** Longer Gateway names are truncated, so that RealServer names fit the 253 characters that Kubernetes allows. */
const maxGatewayNameLength = 90;

/**
 * Returns the name of a Gateway's VirtualService. A Service name cannot contain a dot, so this name never collides with
 * the VirtualService of a Service.
 */
export function virtualServiceNameOf({ name }: Pick<GatewayRecord, 'name'>): string {
  return `${name.length <= maxGatewayNameLength ? name : `${name.slice(0, maxGatewayNameLength)}x${shortHash(name)}`}.gateway`;
}

/** Returns `namespace/name` of a Gateway's VirtualService. */
export function gatewayVirtualServiceKey(gateway: ObjectName): ObjectKey {
  return objectKey({ namespace: gateway.namespace, name: virtualServiceNameOf(gateway) });
}

/** Returns the name of the RealServer that lists the L7 switches for a listener's port. */
export function switchServerNameOf(
  gateway: Pick<GatewayRecord, 'name'>,
  listener: Pick<GatewayListener, 'protocol' | 'port'>,
): string {
  return `${virtualServiceNameOf(gateway)}.${portNameOf(listener)}.switches`;
}

/**
 * Returns the name of the RealServer for one backend of a listener. It is stable when other backends change.
 * @param backend undefined for the RealServer that refuses the connections of invalid backends
 */
export function realServerNameOf(
  gateway: Pick<GatewayRecord, 'namespace' | 'name'>,
  listener: Pick<GatewayListener, 'protocol' | 'port'>,
  backend: ServicePortRef | undefined,
): string {
  const prefix = `${virtualServiceNameOf(gateway)}.${portNameOf(listener)}`;
  if (backend === undefined) return `${prefix}.refused`;
  const { namespace, service, port } = backend;
  return `${prefix}.${namespace === gateway.namespace ? '' : `${namespace}.`}${service}-${port}`;
}
