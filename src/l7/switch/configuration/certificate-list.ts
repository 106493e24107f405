import { splitIntoChunks } from '#base';
import { intersectHostnames } from '#gateway/pure';

/** A certificate that HAProxy presents, and the SNI names that select it. */
export interface ServedCertificate {
  /** Its file, `NAMESPACE/SECRET`. */
  readonly file: string;
  /** The SNI names that select the certificate. If empty, it can serve only as the default certificate. */
  readonly hostNames: readonly string[];
  /**
   * Names that its wildcards match but that belong to other listeners. HAProxy would otherwise prefer an ECDSA wildcard
   * certificate to their own RSA certificate.
   * @default none
   */
  readonly excludedNames?: readonly string[];
  /** Whether it comes from an Ingress. Such a certificate belongs to a tenant, and is never the default. */
  readonly isOfIngress?: boolean;
}

/**
 * Decides which hostnames of a listener each of its certificates serves.
 * @param certificates the certificates, with the names that they contain
 * @param hostname the hostname of the listener, or `*` for all
 */
export function assignHostnames(
  certificates: readonly ServedCertificate[],
  hostname: string,
): readonly ServedCertificate[] {
  return certificates.map(({ file, hostNames }, index) => {
    const matchingNames = hostNames.flatMap((name) => intersectHostnames(name, hostname) ?? []);
    // The first certificate also serves the listener's names that are in no certificate, so clients report the
    // mismatch.
    const listenerNames = index === 0 && hostname !== '*' ? [hostname] : [];
    return { file, hostNames: [...new Set([...listenerNames, ...matchingNames])] };
  });
}

/**
 * Merges the certificates of a listener with those of its Ingresses. Each name selects one certificate: that of the
 * oldest Ingress with the name, and otherwise one of the listener.
 */
export function joinCertificates(
  listenerCertificates: readonly ServedCertificate[],
  ingressCertificates: readonly ServedCertificate[],
): readonly ServedCertificate[] {
  const files = new Map(
    ingressCertificates
      .toReversed()
      .flatMap(({ file, hostNames }) => hostNames.map((name) => [name, file] as const)),
  );
  return [
    ...listenerCertificates.map((certificate) => ({
      ...certificate,
      hostNames: certificate.hostNames.filter((name) => !files.has(name)),
    })),
    ...ingressCertificates.map((certificate) => ({
      ...certificate,
      hostNames: certificate.hostNames.filter((name) => files.get(name) === certificate.file),
    })),
  ];
}

/** The file that lists the certificates of a listener. */
export function certificateListFile(listener: number): string {
  return `certificates-${listener}.list`;
}

/**
 * HAProxy rejects a line with more than 2048 words or 64 KiB, and with it the whole configuration. So a certificate's
 * names, of up to 253 characters each, are split over several lines. Each line also excludes the names of other
 * listeners, as far as they fit.
 */
const maxNamesPerLine = 150;
const maxExcludedBytes = 24_000;

function formatExcludedNames(names: readonly string[]): readonly string[] {
  let bytes = 0;
  return names.filter((name) => (bytes += name.length + 2) <= maxExcludedBytes).map((name) => `!${name}`);
}

/** @param certificates the first one serves clients without SNI, if there is a listener for all hosts */
function formatCertificateList(certificates: readonly ServedCertificate[]): string {
  return certificates
    .flatMap(({ file, hostNames, excludedNames = [] }) =>
      (hostNames.length === 0 ? [[]] : splitIntoChunks(hostNames, maxNamesPerLine)).map((names) => {
        const filters = names.length === 0 ? ['!*'] : [...names, ...formatExcludedNames(excludedNames)];
        return `${file} ${filters.join(' ')}\n`;
      }),
    )
    .join('');
}

/** Returns the crt-list of each listener that has certificates, keyed by file name. */
export function formatCertificateLists(
  listeners: readonly { readonly tls: { readonly certificates: readonly ServedCertificate[] } | undefined }[],
): ReadonlyMap<string, string> {
  return new Map(
    listeners.flatMap(({ tls }, index) =>
      tls === undefined ? [] : [[certificateListFile(index + 1), formatCertificateList(tls.certificates)]],
    ),
  );
}
