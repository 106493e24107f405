import type { ListenerOverview, ReportedProblem } from './overview.ts';

const ofCertificates: ReadonlySet<string> = new Set([
  'InvalidCertificateRef',
  'NoValidCACertificate',
  'RefNotPermitted',
]);

/**
 * The L7 switch keeps a port closed until one of its listeners has a certificate, so directors find no server there.
 * Returns whether a problem says only that. The listeners name the cause, and the other ports are not affected.
 * @param siblings all problems of the same service
 */
export function isOfPortWithoutCertificate(
  problem: ReportedProblem,
  siblings: readonly ReportedProblem[],
  listeners: readonly ListenerOverview[] = [],
): boolean {
  const closed = [...Map.groupBy(listeners, ({ port }) => Number.parseInt(port))].filter(([, own]) =>
    own.every(lacksCertificate),
  );
  const isOfClosed = ({ object }: ReportedProblem): boolean =>
    closed.some(([port]) => object?.name.endsWith(`-${port}.switches`));
  if (problem.reason === 'ConnectionRefused') return isOfClosed(problem);
  if ((problem.reason !== 'NoneUp' && problem.reason !== 'PortDown') || closed.length === 0) return false;
  return siblings.filter(({ object }) => object?.name.endsWith('.switches')).every(isOfClosed);
}

function lacksCertificate({ state, reason }: ListenerOverview): boolean {
  return reason === 'NoIngressWithTLS' || (state === 'NotReady' && ofCertificates.has(reason));
}
