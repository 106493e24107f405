import { objectKey, type ObjectKey, type ObjectName } from '#base';
import type { GatewayListener, GatewayRecord } from '#cluster';
import { shortHash } from '../endpoints/slice-names.ts';
import { portNameOf } from '#gateway';

/** A port of a Service. */
export interface ServiceAddress {
  readonly namespace: string;
  readonly service: string;
  readonly port: number;
}

/** Longer Gateway names are truncated, so that RealServer names fit the 253 characters that Kubernetes allows. */
const longestName = 90;

/** A Service name cannot contain a dot, so this name never collides with the VirtualService of a Service. */
export function virtualServiceNameOf({ name }: Pick<GatewayRecord, 'name'>): string {
  return `${name.length <= longestName ? name : `${name.slice(0, longestName)}x${shortHash(name)}`}.gateway`;
}

export function gatewayServiceKeyOf(gateway: ObjectName): ObjectKey {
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
 * Returns the name of the RealServer for one share of a listener. It is stable when other backends change.
 * @param backend undefined for the rejected share
 */
export function realServerNameOf(
  gateway: Pick<GatewayRecord, 'namespace' | 'name'>,
  listener: Pick<GatewayListener, 'protocol' | 'port'>,
  backend: ServiceAddress | undefined,
): string {
  const place = `${virtualServiceNameOf(gateway)}.${portNameOf(listener)}`;
  if (backend === undefined) return `${place}.refused`;
  const { namespace, service, port } = backend;
  return `${place}.${namespace === gateway.namespace ? '' : `${namespace}.`}${service}-${port}`;
}
