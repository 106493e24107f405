import type { Certificate } from '../api/index.ts';
import { formatTime } from '../base/index.ts';
import { sharedHostnames } from './hostnames.ts';

const dayMs = 86_400_000;
const soonMs = 7 * dayMs;

/**
 * Why clients refuse a certificate that a listener presents, or soon will. It is presented all the same: clients then say what
 * is wrong, and some do not mind.
 * @param secret `namespace/name`
 * @param at undefined: the time does not matter
 */
export function remarksOnCertificate(
  secret: string,
  { hostNames, startsMs, expiresMs }: Omit<Certificate, 'pem'>,
  { hostname, nowMs }: { readonly hostname: string | undefined; readonly nowMs: number | undefined },
): readonly string[] {
  const subject = `The certificate of Secret ${secret}`;
  const isForHost = hostname === undefined || hostNames.some((name) => isFor(name, hostname));
  const remarks = isForHost ? [] : [`${subject} is not for ${hostname}, so clients refuse it.`];
  if (nowMs === undefined) return remarks;
  if (nowMs < startsMs)
    remarks.push(`${subject} is valid only from ${formatTime(startsMs)}, so clients refuse it until then.`);
  else if (nowMs >= expiresMs)
    remarks.push(`${subject} has expired at ${formatTime(expiresMs)}, so clients refuse it.`);
  // Some live for days, and are renewed when two thirds of that have passed.
  else if (expiresMs - nowMs < Math.min(soonMs, (expiresMs - startsMs) / 4))
    remarks.push(`${subject} expires at ${formatTime(expiresMs)}, and has not been renewed yet.`);
  return remarks;
}

/** In a certificate, a star stands for one label. A listener for many hosts can have certificates for some of them. */
function isFor(name: string, hostname: string): boolean {
  if (hostname.startsWith('*.')) return sharedHostnames(name, hostname) !== undefined;
  return name === hostname || (name.startsWith('*.') && name.slice(1) === hostname.replace(/^[^.]+/, ''));
}
