import type { Certificate } from '#api';
import { formatTime } from '#base';
import { sharedHostnames } from './hostnames.ts';

const dayMs = 86_400_000;
const soonMs = 7 * dayMs;

/**
 * Returns why clients reject a listener's certificate, or soon will. It is still presented, because clients then report
 * what is wrong, and some accept it. Validity dates are not checked if `nowMs` is undefined.
 * @param secret `namespace/name`
 */
export function remarksOnCertificate(
  secret: string,
  { hostNames, startsMs, expiresMs, flaw }: Omit<Certificate, 'pem'>,
  { hostname, nowMs }: { readonly hostname: string | undefined; readonly nowMs: number | undefined },
): readonly string[] {
  const subject = `The certificate of Secret ${secret}`;
  const remarks = isForListener(hostNames, hostname)
    ? []
    : [`${subject} is not for ${hostname}, so clients refuse it.`];
  if (flaw !== undefined) remarks.push(`${subject} ${flaw}, so clients refuse it.`);
  if (nowMs === undefined) return remarks;
  if (nowMs < startsMs)
    remarks.push(`${subject} is valid only from ${formatTime(startsMs)}, so clients refuse it until then.`);
  else if (nowMs >= expiresMs)
    remarks.push(`${subject} has expired at ${formatTime(expiresMs)}, so clients refuse it.`);
  // Some certificates last only days, and are renewed after two thirds of their lifetime.
  else if (expiresMs - nowMs < Math.min(soonMs, (expiresMs - startsMs) / 4))
    remarks.push(`${subject} expires at ${formatTime(expiresMs)}, and has not been renewed yet.`);
  return remarks;
}

/** Whether a certificate with these names suits a listener. Any does if the listener has no hostname. */
export function isForListener(hostNames: readonly string[], hostname: string | undefined): boolean {
  return hostname === undefined || hostNames.some((name) => isFor(name, hostname));
}

/** A certificate's wildcard matches one label. A wildcard listener may have certificates for only some of its hosts. */
function isFor(name: string, hostname: string): boolean {
  if (hostname.startsWith('*.')) return sharedHostnames(name, hostname) !== undefined;
  return name === hostname || (name.startsWith('*.') && name.slice(1) === hostname.replace(/^[^.]+/, ''));
}
