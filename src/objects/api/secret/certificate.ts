import { X509Certificate, createPrivateKey } from 'node:crypto';

/** A certificate and its key, as a server needs them. */
export interface Certificate {
  /** The certificate, its chain and the private key. */
  readonly pem: string;
  /** The hostnames that the certificate is valid for, such as `www.example.org` or `*.example.org`. */
  readonly hostNames: readonly string[];
  /** The start of the validity period, in milliseconds since the epoch. */
  readonly startsMs: number;
  readonly expiresMs: number;
  /** Why clients reject the certificate at any time, as the end of a sentence about it. */
  readonly flaw?: string | undefined;
}

/** The result of `readCertificate`. `why` never quotes the input, because that includes a private key. */
export type CertificateResult =
  | { readonly ok: true; readonly certificate: Certificate }
  | { readonly ok: false; readonly entry: 'tls.crt' | 'tls.key'; readonly why: string };

/** Debian's OpenSSL does not serve shorter keys. */
const minKeyBits = 2048;
/** The key types that TLS 1.3 supports. */
const supportedKeyTypes = new Set(['rsa', 'rsa-pss', 'prime256v1', 'secp384r1', 'secp521r1', 'ed25519']);
/**
 * All tenants wait while the L7 switch signs a TLS handshake, which would take a quarter of a second per client with a
 * key of 16,384 bits.
 */
const maxKeyBits = 4096;
/** The largest chain that clients accept. The limit also keeps a small request from causing a huge response. */
const maxChainBytes = 100_000;
const serverAuthOid = '1.3.6.1.5.5.7.3.1';

/** Parses and re-encodes CA certificates in PEM, because one that HAProxy cannot read makes it reject all routes. */
export function readCaCertificates(
  text: string,
): { readonly ok: true; readonly pem: string } | { readonly ok: false; readonly why: string } {
  const certificates = splitPemBlocks(text).map(parseCertificate);
  if (certificates.length === 0) return { ok: false, why: 'holds no certificate in PEM' };
  return certificates.includes(undefined)
    ? { ok: false, why: 'holds a certificate that is damaged' }
    : { ok: true, pem: certificates.map((certificate) => `${String(certificate).trim()}\n`).join('') };
}

export function readCertificate(certificates: string, privateKey: string): CertificateResult {
  const chain = splitPemBlocks(certificates).map(parseCertificate);
  const [leaf] = chain;
  const reject = (entry: 'tls.crt' | 'tls.key', why: string): CertificateResult => ({
    ok: false,
    entry,
    why,
  });
  if (leaf === undefined || chain.includes(undefined))
    return reject('tls.crt', 'holds no certificate in PEM');
  const key = parseKey(privateKey);
  if (key === undefined) return reject('tls.key', 'holds no private key in PEM without a passphrase');
  const { modulusLength: bits = minKeyBits, namedCurve } = key.asymmetricKeyDetails ?? {};
  const kind = namedCurve ?? key.asymmetricKeyType ?? 'unknown';
  if (!supportedKeyTypes.has(kind))
    return reject('tls.key', `is of the kind ${kind}, which clients refuse; use RSA, P-256 or P-384`);
  if (bits < minKeyBits) return reject('tls.key', `has less than ${minKeyBits} bits, which clients refuse`);
  if (bits > maxKeyBits)
    return reject('tls.key', `has more than ${maxKeyBits} bits, with which each client would take long`);
  if (!leaf.checkPrivateKey(key))
    return reject('tls.key', 'is not the key of the first certificate in tls.crt');
  if (chain.reduce((sum, certificate) => sum + (certificate?.raw.length ?? 0), 0) > maxChainBytes)
    return reject('tls.crt', `has more than ${maxChainBytes / 1000} kB, which clients refuse`);
  return {
    ok: true,
    certificate: {
      // Re-encoding drops empty lines and comments, which would terminate an HAProxy command.
      pem: [...chain.map(String), key.export({ type: 'pkcs8', format: 'pem' })]
        .map((block) => `${String(block).trim()}\n`)
        .join(''),
      hostNames: hostNamesOf(leaf),
      startsMs: Date.parse(leaf.validFrom),
      expiresMs: Date.parse(leaf.validTo),
      flaw: findFlaw(leaf, chain.slice(1), certificates),
    },
  };
}

/**
 * Returns why clients would reject a certificate whatever the date, if there is such a reason.
 * @param chain the certificates after the leaf
 * @param text the PEM text of all certificates
 */
function findFlaw(
  leaf: X509Certificate,
  chain: readonly (X509Certificate | undefined)[],
  text: string,
): string | undefined {
  // Only the leaf is checked for a weak signature: clients may find another trust path around a weak intermediate
  // certificate.
  const weakness = findWeakness(leaf);
  if (weakness !== undefined) return weakness;
  // Without the extension, a certificate may be used for anything.
  const usages = leaf.keyUsage as readonly string[] | undefined;
  if (usages?.includes(serverAuthOid) === false) return 'lacks the extended key usage serverAuth';
  if (text.split('-----BEGIN CERTIFICATE-----').length > chain.length + 2) return 'has a truncated chain';
  const hasIssuer = [leaf, ...chain].some((issuer) => issuer !== undefined && leaf.checkIssued(issuer));
  return chain.length === 0 || hasIssuer ? undefined : 'has a chain without its issuer';
}

/** Describes the first certificate of a chain that a strict OpenSSL does not serve, because of its weak signature. */
export function findWeakCertificate(pem: string): string | undefined {
  return splitPemBlocks(pem).flatMap((block, index) => {
    const certificate = parseCertificate(block);
    const weakness = certificate && findWeakness(certificate);
    return weakness === undefined ? [] : `certificate ${index + 1} in tls.crt ${weakness}`;
  })[0];
}

function findWeakness(certificate: X509Certificate): string | undefined {
  const { signatureAlgorithm = '', issuer, subject } = certificate;
  // No client verifies the signature of a self-signed certificate.
  const isWeak = issuer !== subject && /sha1|md5/i.test(signatureAlgorithm);
  return isWeak ? `has the weak signature ${signatureAlgorithm}` : undefined;
}

function splitPemBlocks(text: string): readonly string[] {
  return text.match(/-----BEGIN CERTIFICATE-----[^]+?-----END CERTIFICATE-----/g) ?? [];
}

function parseCertificate(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem);
  } catch {
    return undefined;
  }
}

function parseKey(pem: string): ReturnType<typeof createPrivateKey> | undefined {
  try {
    return createPrivateKey(pem);
  } catch {
    return undefined;
  }
}

function hostNamesOf({ subjectAltName = '' }: X509Certificate): readonly string[] {
  // A name with other characters is quoted and is not a valid hostname, so it is skipped.
  return subjectAltName
    .split(', ')
    .flatMap(
      (entry) => /^DNS:((?:\*\.)?[a-z0-9_-]+(?:\.[a-z0-9_-]+)*)$/i.exec(entry)?.[1]?.toLowerCase() ?? [],
    );
}
