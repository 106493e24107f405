import { X509Certificate, createHash, createSign, generateKeyPairSync } from 'node:crypto';

/**
 * A certificate for the HTTP server of a process. Clients trust it by its SHA-256, which they get from the Director's
 * status.
 */
export interface SelfSignedCertificate {
  /** The private key in PEM. It never leaves the process. */
  readonly key: string;
  /** The certificate in PEM. */
  readonly cert: string;
  /** The SHA-256 of the certificate in DER, as 64 lower-case hexadecimal digits. */
  readonly sha256: string;
}

/**
 * Node.js can read certificates but not create them, so this file encodes the part of RFC 5280 that one certificate
 * needs. These are its ASN.1 object identifiers.
 */
const ecdsaWithSha256 = objectId('2a8648ce3d040302');
const commonName = objectId('550403');
const subjectAltName = objectId('551d11');
const basicConstraints = objectId('551d13');
const keyUsage = objectId('551d0f');
const subjectKeyIdentifier = objectId('551d0e');
const authorityKeyIdentifier = objectId('551d23');
const extendedKeyUsage = objectId('551d25');
const serverAuthentication = objectId('2b06010505070301');

const dayMs = 24 * 3600 * 1000;
/** Ten years, so that clients with a wrong clock accept it. It is replaced when the process restarts. */
const validityMs = 3650 * dayMs;

/** @param name DNS name of the host; its first 63 characters become the common name. */
export function makeCertificate(name: string, nowMs: number, serial: Uint8Array): SelfSignedCertificate {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const spki = publicKey.export({ type: 'spki', format: 'der' });
  // Clients that trust several certificates of this name find the right one by its key.
  const keyId = createHash('sha256').update(spki).digest().subarray(0, 20);
  const subject = sequence(der(0x31, sequence(commonName, der(0x0c, Buffer.from(name.slice(0, 63))))));
  const tbsCertificate = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    // The leading 1 keeps the serial number positive.
    der(0x02, Buffer.from([0x01]), serial),
    sequence(ecdsaWithSha256),
    subject,
    sequence(time(nowMs - dayMs), time(nowMs + validityMs)),
    subject,
    spki,
    der(
      0xa3,
      sequence(
        extension(subjectAltName, sequence(der(0x82, Buffer.from(name)))),
        extension(basicConstraints, sequence()),
        extension(subjectKeyIdentifier, der(0x04, keyId)),
        extension(authorityKeyIdentifier, sequence(der(0x80, keyId))),
        extension(keyUsage, der(0x03, Buffer.from([7, 0x80]))),
        extension(extendedKeyUsage, sequence(serverAuthentication)),
      ),
    ),
  );
  const signature = createSign('sha256').update(tbsCertificate).sign(privateKey);
  const bytes = sequence(tbsCertificate, sequence(ecdsaWithSha256), der(0x03, Buffer.from([0]), signature));
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  const cert = `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`;
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    cert,
    sha256: new X509Certificate(cert).fingerprint256.replaceAll(':', '').toLowerCase(),
  };
}

function extension(id: Uint8Array, value: Uint8Array): Buffer {
  return sequence(id, der(0x04, value));
}

/** UTCTime until 2049, GeneralizedTime from 2050 on (RFC 5280, 4.1.2.5). */
function time(wallMs: number): Buffer {
  const [year = '', rest = ''] = new Date(wallMs).toISOString().split(/-(.*)/);
  const digits = rest.replace(/\.\d+Z$/, '').replaceAll(/[-:T]/g, '');
  return Number(year) < 2050
    ? der(0x17, Buffer.from(`${year.slice(2)}${digits}Z`))
    : der(0x18, Buffer.from(`${year}${digits}Z`));
}

function objectId(hex: string): Buffer {
  return der(0x06, Buffer.from(hex, 'hex'));
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(0x30, ...parts);
}

/**
 * Encodes an ASN.1 value in DER: tag, length and value, which must be below 64 KiB. The tags are 0x02 INTEGER, 0x03 BIT
 * STRING, 0x04 OCTET STRING, 0x0c UTF8String and 0x31 SET; those from 0x80 up depend on their context.
 */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.concat(parts);
  const { length } = value;
  const head =
    length < 0x80
      ? [tag, length]
      : length < 0x100
        ? [tag, 0x81, length]
        : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), value]);
}
