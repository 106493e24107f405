import { join } from 'node:path';
import { readCertificate, type Certificate } from '#api';
import { formatTime } from '#base';
import { isForListener } from '#gateway/pure';
import { readText } from '#runtime';
import type { UsedCertificate } from './desired/desired-state.ts';
import type { RejectedCertificate } from './desired/open-ports.ts';
import { findRejectedCertificates } from './haproxy/certificates.ts';
import { currentFolder, switchFolderOf } from './haproxy/files.ts';

type Certificates = ReadonlyMap<string, Certificate>;

/** Keeps the last good certificate of each Secret in use while HAProxy or clients would reject its renewal. */
export class CertificateKeeper {
  readonly #stateDirectory: string;
  /** HAProxy's error for each certificate that it has tried to load, by PEM. It is undefined for a usable one. */
  #loadErrors = new Map<string, string | undefined>();
  /** The certificates in use, by `NAMESPACE/SECRET`. After a restart, they come from HAProxy's files. */
  #served = new Map<string, Certificate>();

  constructor(stateDirectory: string) {
    this.#stateDirectory = stateDirectory;
  }

  /**
   * Finds the certificates that must not be served, each with the reason and with the last good certificate of its
   * Secret.
   * @param desired the certificates of the Secrets, by `NAMESPACE/SECRET`
   * @throws LvsError LVS_SWITCH_UNAVAILABLE
   */
  findRejected(
    desired: ReadonlyMap<string, UsedCertificate>,
    nowMs: number,
  ): ReadonlyMap<string, RejectedCertificate> {
    const previousCertificates = new Map(
      [...desired].flatMap(([secret, { pem }]) => {
        const last = this.#served.get(secret) ?? readServedCertificate(this.#stateDirectory, secret);
        return last === undefined || last.pem === pem ? [] : [[secret, last] as const];
      }),
    );
    // A certificate from the files is tried too, because HAProxy may have been upgraded since.
    this.#loadErrors = new Map([
      ...this.#testWithHaproxy(desired),
      ...this.#testWithHaproxy(previousCertificates),
    ]);
    this.#served = new Map();
    const rejected = new Map<string, RejectedCertificate>();
    for (const [secret, certificate] of desired) {
      const last = previousCertificates.get(secret);
      const lastGood = last && this.#loadErrors.get(last.pem) === undefined ? last : undefined;
      // If clients reject both, the newer one is served, so that they report the current problem.
      const defectOf = (candidate: Certificate) => findDefect(candidate, certificate.usedFor, nowMs);
      const isLastValid = lastGood !== undefined && defectOf(lastGood) === undefined;
      const why = this.#loadErrors.get(certificate.pem) ?? (isLastValid ? defectOf(certificate) : undefined);
      if (why !== undefined) rejected.set(secret, { why, lastGood });
      const served = why === undefined ? certificate : lastGood;
      if (served !== undefined) this.#served.set(secret, served);
    }
    return rejected;
  }

  /** Returns each PEM with HAProxy's error for it. HAProxy tests each certificate only once. */
  #testWithHaproxy(certificates: Certificates): readonly (readonly [string, string | undefined])[] {
    const all = [...certificates].map(([secret, { pem }]) => [secret, pem] as const);
    const untried = new Map(all.filter(([, pem]) => !this.#loadErrors.has(pem)));
    const rejected = findRejectedCertificates(switchFolderOf(this.#stateDirectory), untried);
    return all.map(([secret, pem]) => [pem, rejected.get(secret) ?? this.#loadErrors.get(pem)]);
  }
}

/**
 * Returns the certificate of a Secret that HAProxy was last given.
 * @param secret `NAMESPACE/SECRET`, which is also the name of its file
 */
export function readServedCertificate(stateDirectory: string, secret: string): Certificate | undefined {
  const pem = readText(join(currentFolder(stateDirectory), secret)) ?? '';
  const reading = readCertificate(pem, pem);
  return reading.ok ? reading.certificate : undefined;
}

/**
 * Returns why clients reject a certificate now. It suffices that the certificate suits one of its listeners, because a
 * renewal may drop hostnames on purpose. `flaw` is a cause that applies at any time.
 * @param usedFor the hostname of each listener that presents the certificate
 */
function findDefect(
  { flaw, hostNames, startsMs, expiresMs }: Certificate,
  usedFor: UsedCertificate['usedFor'],
  nowMs: number,
): string | undefined {
  if (!usedFor.some((hostname) => isForListener(hostNames, hostname)))
    return 'is not for the hostname of any listener that uses it';
  if (nowMs < startsMs) return `is valid only from ${formatTime(startsMs)}`;
  return nowMs >= expiresMs ? `has expired at ${formatTime(expiresMs)}` : flaw;
}
