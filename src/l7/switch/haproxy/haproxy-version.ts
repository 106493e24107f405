import { spawnSync } from 'node:child_process';
import type { Logger } from '#base';
import { findHaproxy } from './haproxy-process.ts';

const keyring = '/usr/share/keyrings/haproxy.gpg';

/** The warning about HAProxy before 3.0. No configuration can correct the faults that it names. */
export const oldHaproxyWarning = {
  message:
    'this HAProxy can make a truncated HTTP/2 body look complete, and clients repeat a POST whose server has died',
  hint:
    'Install HAProxy 3.0 or later. Debian 13 and the container image have it. On Debian 12, run as root:\n  ' +
    [
      `curl -fsSL https://haproxy.debian.net/haproxy-archive-keyring.gpg -o ${keyring}`,
      `echo "deb [signed-by=${keyring}] https://haproxy.debian.net bookworm-backports-3.0 main" > /etc/apt/sources.list.d/haproxy.list`,
      'apt-get update',
      "apt-get install 'haproxy=3.0.*'",
    ].join('\n  '),
};

/**
 * Returns the version of the installed HAProxy, such as `2.6.12`, and whether it is older than 3.0.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE
 */
export function readHaproxyVersion(): { readonly version: string; readonly isOld: boolean } | undefined {
  const { stdout } = spawnSync(findHaproxy(), ['-v'], { encoding: 'utf8', timeout: 10_000 });
  const version = /^HA-?Proxy version (\d+\.[\d.]+)/.exec(stdout)?.[1];
  return version === undefined ? undefined : { version, isOld: Number.parseInt(version, 10) < 3 };
}

/** @throws LvsError LVS_SWITCH_UNAVAILABLE when there is no HAProxy on this host */
export function warnOfOldHaproxy(logger: Pick<Logger, 'warn'>): void {
  const { version, isOld = false } = readHaproxyVersion() ?? {};
  if (isOld) logger.warn(oldHaproxyWarning.message, { version, hint: oldHaproxyWarning.hint });
}
