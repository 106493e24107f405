import type { Certificate } from '#api';
import { formatTime } from '#base';
import { intersectHostnames } from './hostnames.ts';

const dayMs = 86_400_000;
const expiryWarningMs = 7 * dayMs;

/**
 * Returns why clients reject a listener's certificate, or soon will. It is still presented, because clients then report
 * what is wrong, and some accept it. Validity dates are not checked if `nowMs` is undefined.
 * @param secret `namespace/name`
 */
export function listCertificateWarnings(
  secret: string,
  { hostNames, startsMs, expiresMs, flaw }: Omit<Certificate, 'pem'>,
  { hostname, nowMs }: { readonly hostname: string | undefined; readonly nowMs: number | undefined },
): readonly string[] {
  const subject = `The certificate of Secret ${secret}`;
  const warnings = isForListener(hostNames, hostname)
    ? []
    : [`${subject} is not for ${hostname}, so clients refuse it.`];
  // `flaw` says why clients reject the certificate at any time, as the end of a sentence.
  if (flaw !== undefined) warnings.push(`${subject} ${flaw}, so clients refuse it.`);
  if (nowMs === undefined) return warnings;
  if (nowMs < startsMs)
    warnings.push(`${subject} is valid only from ${formatTime(startsMs)}, so clients refuse it until then.`);
  else if (nowMs >= expiresMs)
    warnings.push(`${subject} has expired at ${formatTime(expiresMs)}, so clients refuse it.`);
  // Some certificates last only days, and are renewed after two thirds of their lifetime.
  else if (expiresMs - nowMs < Math.min(expiryWarningMs, (expiresMs - startsMs) / 4))
    warnings.push(`${subject} expires at ${formatTime(expiresMs)}, and has not been renewed yet.`);
  return warnings;
}

/** Whether a certificate with these names suits a listener. Every certificate suits a listener without a hostname. */
export function isForListener(hostNames: readonly string[], hostname: string | undefined): boolean {
  return hostname === undefined || hostNames.some((name) => matchesHostname(name, hostname));
}

/** A certificate's wildcard matches one label. A wildcard listener may have certificates for only some of its hosts. */
function matchesHostname(name: string, hostname: string): boolean {
  if (hostname.startsWith('*.')) return intersectHostnames(name, hostname) !== undefined;
  return name === hostname || (name.startsWith('*.') && name.slice(1) === hostname.replace(/^[^.]+/, ''));
}
