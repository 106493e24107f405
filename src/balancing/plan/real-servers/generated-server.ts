import type { RealServerResource } from '#api';

/**
 * Whether the controller has generated a RealServer for a Gateway. The name decides, because directors do not keep the
 * owner references of objects. The VirtualService is called `NAME.gateway`, and the name of the RealServer begins with
 * `NAME.gateway.PORT.`.
 *
 * The controller writes the two objects separately, so they disagree for a moment in every change. Such a mismatch is
 * not reported for the RealServer: no user has made a mistake, and a lasting cause is reported for the VirtualService.
 */
export function isGatewayServer({ metadata, spec }: RealServerResource): boolean {
  const { name = '', port } = spec.virtualServiceRef ?? {};
  return name.endsWith('.gateway') && metadata.name.startsWith(`${name}.${port}.`);
}
