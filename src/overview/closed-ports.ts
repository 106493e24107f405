import type { ListenerOverview, ReportedProblem } from './overview.ts';

const ofCertificates: ReadonlySet<string> = new Set([
  'InvalidCertificateRef',
  'NoValidCACertificate',
  'RefNotPermitted',
]);

/**
 * The L7 switch keeps a port closed until one of its listeners has a certificate, so directors find no server there.
 * Returns whether a problem says only that. The listeners name the cause, and the other ports are not affected.
 */
export function isOfPortWithoutCertificate(
  { object, reason, message }: ReportedProblem,
  listeners: readonly ListenerOverview[] = [],
): boolean {
  if (reason !== 'NoneUp' && reason !== 'ConnectionRefused') return false;
  return [...Map.groupBy(listeners, ({ port }) => Number.parseInt(port))]
    .filter(([, own]) => own.every(lacksCertificate))
    .some(([port]) =>
      reason === 'NoneUp'
        ? new RegExp(String.raw`TCP \S+:${port}\b`).test(message)
        : object?.name.endsWith(`-${port}.switches`),
    );
}

function lacksCertificate({ state, reason }: ListenerOverview): boolean {
  return reason === 'NoIngressWithTLS' || (state === 'NotReady' && ofCertificates.has(reason));
}
