import { sharedHostnames } from '../../gateway/pure.ts';
import { inParts } from './in-parts.ts';

/** A certificate that HAProxy presents, and to whom. */
export interface ServedCertificate {
  /** Its file, `NAMESPACE/SECRET`. */
  readonly file: string;
  /** The names that clients ask for; empty: only for those who ask for no other. */
  readonly hostNames: readonly string[];
  /**
   * Names below its wildcards that are those of other listeners. HAProxy would prefer a wildcard with ECDSA to their own
   * certificate with RSA. @default none
   */
  readonly except?: readonly string[];
}

/**
 * Decides which names of a listener each of its certificates is for.
 * @param certificates with the names that are in them
 * @param hostname of the listener; `*` for all
 */
export function shareCertificates(
  certificates: readonly ServedCertificate[],
  hostname: string,
): readonly ServedCertificate[] {
  return certificates.map(({ file, hostNames }, index) => {
    const shared = hostNames.flatMap((name) => sharedHostnames(name, hostname) ?? []);
    // The first one is also for names of the listener that are in no certificate: clients then say what is wrong.
    const own = index === 0 && hostname !== '*' ? [hostname] : [];
    return { file, hostNames: [...new Set([...own, ...shared])] };
  });
}

/** The file that lists the certificates of a listener. */
export function certificateListFile(listener: number): string {
  return `certificates-${listener}.list`;
}

/**
 * HAProxy refuses a line with more than 2048 words or 64 KiB, and with it all routes. A name has up to 253 characters, and each
 * line also has those of up to 63 other listeners.
 */
const mostNames = 150;

/** @param certificates the first one is for clients who name no host, if there is a listener for all hosts */
function formatCertificateList(certificates: readonly ServedCertificate[]): string {
  return certificates
    .flatMap(({ file, hostNames, except = [] }) =>
      inParts(hostNames, mostNames).map((names) => {
        const filters = names.length === 0 ? ['!*'] : [...names, ...except.map((name) => `!${name}`)];
        return `${file} ${filters.join(' ')}\n`;
      }),
    )
    .join('');
}

/** The lists of all listeners with certificates, by their files. */
export function formatCertificateLists(
  listeners: readonly { readonly tls: { readonly certificates: readonly ServedCertificate[] } | undefined }[],
): ReadonlyMap<string, string> {
  return new Map(
    listeners.flatMap(({ tls }, index) =>
      tls === undefined ? [] : [[certificateListFile(index + 1), formatCertificateList(tls.certificates)]],
    ),
  );
}
