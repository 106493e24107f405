import { defaultTunnel, type Forwarding, type ForwardingOverride } from '#api';
import type { RealServerConfig, Tunnel } from '#ipvs/pure';

/** The forwarding of a server in the kernel: its own, else that of its VirtualService. */
export function forwardingConfig(
  override: ForwardingOverride | undefined,
  inherited: Forwarding,
): Pick<RealServerConfig, 'forwarding' | 'tunnel'> {
  const method = override?.method ?? inherited.method;
  // The tunnel of the VirtualService applies to all of its TUN servers, also to those with a method of their own.
  const tunnel = override?.tunnel ?? (inherited.method === 'TUN' ? inherited.tunnel : undefined);
  return {
    forwarding: method,
    tunnel: method === 'TUN' ? tunnelOf(tunnel ?? defaultTunnel) : undefined,
  };
}

function tunnelOf({ type, port, checksum }: typeof defaultTunnel): Tunnel {
  return { type, port: port ?? 0, checksum };
}
