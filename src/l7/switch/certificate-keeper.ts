import { join } from 'node:path';
import { readCertificate, type Certificate } from '#api';
import { formatTime } from '#base';
import { isForListener } from '#gateway/pure';
import { readText } from '#runtime';
import type { UsedCertificate } from './desired/desired-state.ts';
import type { RejectedCertificate } from './desired/open-ports.ts';
import { findRejectedCertificates } from './haproxy/certificates.ts';
import { currentFolder, folderOf } from './haproxy/files.ts';

type Certificates = ReadonlyMap<string, Certificate>;

/** Keeps the last good certificate of each Secret in use while HAProxy or clients would reject its renewal. */
export class CertificateKeeper {
  readonly #stateDirectory: string;
  /** HAProxy's complaint about each certificate that it has tried, by PEM. It is undefined for a usable one. */
  #complaints = new Map<string, string | undefined>();
  /** The certificates in use, by `NAMESPACE/SECRET`. After a restart, they come from HAProxy's files. */
  #served = new Map<string, Certificate>();

  constructor(stateDirectory: string) {
    this.#stateDirectory = stateDirectory;
  }

  /**
   * @param desired the certificates of the Secrets, by `NAMESPACE/SECRET`
   * @throws LvsError LVS_SWITCH_UNAVAILABLE
   */
  review(
    desired: ReadonlyMap<string, UsedCertificate>,
    nowMs: number,
  ): ReadonlyMap<string, RejectedCertificate> {
    const earlier = new Map(
      [...desired].flatMap(([file, { pem }]) => {
        const last = this.#served.get(file) ?? recallCertificate(this.#stateDirectory, file);
        return last === undefined || last.pem === pem ? [] : [[file, last] as const];
      }),
    );
    // A certificate from the files is tried too, because HAProxy may have been upgraded since.
    this.#complaints = new Map([...this.#try(desired), ...this.#try(earlier)]);
    this.#served = new Map();
    const refused = new Map<string, RejectedCertificate>();
    for (const [file, certificate] of desired) {
      const last = earlier.get(file);
      const lastGood = last && this.#complaints.get(last.pem) === undefined ? last : undefined;
      // If clients reject both, the newer one is served, so that they report the current problem.
      const defectOf = (one: Certificate) => findDefect(one, certificate.usedFor, nowMs);
      const isLastValid = lastGood !== undefined && defectOf(lastGood) === undefined;
      const why = this.#complaints.get(certificate.pem) ?? (isLastValid ? defectOf(certificate) : undefined);
      if (why !== undefined) refused.set(file, { why, lastGood });
      const served = why === undefined ? certificate : lastGood;
      if (served !== undefined) this.#served.set(file, served);
    }
    return refused;
  }

  /** Each certificate is tried once. */
  #try(certificates: Certificates): readonly (readonly [string, string | undefined])[] {
    const all = [...certificates].map(([file, { pem }]) => [file, pem] as const);
    const untried = new Map(all.filter(([, pem]) => !this.#complaints.has(pem)));
    const refused = findRejectedCertificates(folderOf(this.#stateDirectory), untried);
    return all.map(([file, pem]) => [pem, refused.get(file) ?? this.#complaints.get(pem)]);
  }
}

/** Returns the certificate of a Secret that HAProxy was last given. @param file `NAMESPACE/SECRET` */
export function recallCertificate(stateDirectory: string, file: string): Certificate | undefined {
  const pem = readText(join(currentFolder(stateDirectory), file)) ?? '';
  const reading = readCertificate(pem, pem);
  return reading.ok ? reading.certificate : undefined;
}

/** Returns why clients reject a certificate now. It may drop some hostnames, because that can be intended. */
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
