import { spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { findWeakCertificate } from '#api';
import { sendCommand } from './command-socket.ts';
import { translateWriteErrors, writeFolder } from './files.ts';
import { findHaproxy } from './haproxy-process.ts';
import { maxPayloadBytes, commandError } from './run-time-changes.ts';

/** Certificates and their keys in PEM, by `NAMESPACE/SECRET`. */
type Certificates = ReadonlyMap<string, string>;

/** Whether a certificate is too long for a runtime command, and so needs a reload. */
export function exceedsCommandSize([, pem]: readonly [file: string, pem: string]): boolean {
  return pem.length > maxPayloadBytes;
}

/**
 * Replaces a certificate in the running process. Open connections are not affected.
 * @throws LvsError LVS_SWITCH_UNAVAILABLE, and the old certificate stays in use
 */
export async function replaceCertificate(socket: string, file: string, pem: string): Promise<void> {
  await sendCommand(socket, `set ssl cert ${file}`, pem.trim().split('\n'));
  const response = await sendCommand(socket, `commit ssl cert ${file}`);
  if (response.includes('Success')) return;
  await sendCommand(socket, `abort ssl cert ${file}`);
  throw commandError('commit ssl cert', response);
}

/**
 * Finds the certificates that would make HAProxy reject its whole configuration. OpenSSL has its own rules for keys and
 * signatures, which differ between hosts. HAProxy names most bad certificates in one run, so even hundreds do not delay
 * the routes of other tenants. The rest are found by bisection.
 * @param folder where temporary files are written
 * @returns the cause by `NAMESPACE/SECRET`, as text that continues "The certificate of Secret …"
 * @throws LvsError LVS_SWITCH_UNAVAILABLE when the temporary files cannot be written
 */
export function findRejectedCertificates(
  folder: string,
  certificates: Certificates,
): ReadonlyMap<string, string> {
  const errorOutput = certificates.size === 0 ? undefined : tryCertificates(folder, certificates);
  if (errorOutput === undefined) return new Map();
  const rejectedByName = new Map(
    errorOutput.split('[ALERT]').flatMap((alert) => {
      const file = /'bind [^']+'.*? '([^' ]+\/[^' ]+)'/.exec(alert)?.[1] ?? '';
      return certificates.has(file)
        ? [[file, describeRejection(alert, certificates.get(file))] as const]
        : [];
    }),
  );
  const remaining = [...certificates].filter(([file]) => !rejectedByName.has(file));
  if (rejectedByName.size > 0)
    return new Map([...rejectedByName, ...findRejectedCertificates(folder, new Map(remaining))]);
  if (remaining.length === 1)
    return new Map(
      remaining.map(([file, pem]) => [file, describeRejection(errorOutput.split('[ALERT]')[1], pem)]),
    );
  const middle = Math.ceil(remaining.length / 2);
  return new Map(
    [remaining.slice(0, middle), remaining.slice(middle)].flatMap((half) => [
      ...findRejectedCertificates(folder, new Map(half)),
    ]),
  );
}

/**
 * Quotes an alert without its pid and position, which differ between L7 switches. HAProxy 2.6 does not say what OpenSSL
 * dislikes, so the usual causes are added.
 */
function describeRejection(alert = 'no reason given', pem = ''): string {
  const [line = ''] = alert.trim().split('\n');
  const quote = line.replace(/^.* : /, '').replace(/(\. Make sure.*|[. ]+)$/, '');
  const weakness = findWeakCertificate(pem);
  return `is rejected by HAProxy (${quote})${weakness === undefined ? '' : `: ${weakness}`}`;
}

/** @returns HAProxy's error output, or undefined if it accepts all certificates */
function tryCertificates(folder: string, certificates: Certificates): string | undefined {
  const testFolder = join(folder, 'trial');
  const configuration = [
    'global\n  default-path config\n  ssl-load-extra-files none',
    'defaults\n  mode http\n  timeout client 1s',
    'frontend f',
    ...[...certificates.keys()].map((file) => `  bind 127.0.0.1:1 ssl crt ${file}`),
    '',
  ].join('\n');
  translateWriteErrors(() => writeFolder(testFolder, [...certificates, ['haproxy.cfg', configuration]]));
  try {
    const { status, stderr } = spawnSync(findHaproxy(), ['-c', '-f', join(testFolder, 'haproxy.cfg')], {
      encoding: 'utf8',
      maxBuffer: Number.POSITIVE_INFINITY,
    });
    return status === 0 ? undefined : stderr;
  } finally {
    rmSync(testFolder, { recursive: true, force: true });
  }
}
