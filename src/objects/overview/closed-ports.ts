import type { ListenerOverview, ReportedProblem } from './overview.ts';

const certificateReasons: ReadonlySet<string> = new Set([
  'InvalidCertificateRef',
  'NoValidCACertificate',
  'RefNotPermitted',
]);

/**
 * Whether a problem of a Gateway only results from a missing certificate. The L7 switch keeps a port closed until one
 * of its listeners has a certificate, so the health checks of directors fail there. Such a problem can be hidden: the
 * listeners name the cause, and the other ports are not affected.
 * @param siblings all problems of the same service
 */
export function isDueToMissingCertificate(
  problem: ReportedProblem,
  siblings: readonly ReportedProblem[],
  listeners: readonly ListenerOverview[] = [],
): boolean {
  const closedPorts = [...Map.groupBy(listeners, ({ port }) => Number.parseInt(port))].filter(
    ([, portListeners]) => portListeners.every(lacksCertificate),
  );
  // The controller generates one RealServer with the L7 switches for each port of a Gateway. Its name ends in
  // `-PORT.switches`.
  const isOfClosedPort = ({ object }: ReportedProblem): boolean =>
    closedPorts.some(([port]) => object?.name.endsWith(`-${port}.switches`));
  if (problem.reason === 'ConnectionRefused') return isOfClosedPort(problem);
  // `NoneUp` means that no server of the service passes its health check. `PortDown` means that no server of one port
  // works.
  if ((problem.reason !== 'NoneUp' && problem.reason !== 'PortDown') || closedPorts.length === 0)
    return false;
  return siblings.filter(({ object }) => object?.name.endsWith('.switches')).every(isOfClosedPort);
}

function lacksCertificate({ state, reason }: ListenerOverview): boolean {
  return reason === 'NoIngressWithTLS' || (state === 'NotReady' && certificateReasons.has(reason));
}
