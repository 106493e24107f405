/** Certificates for a test server, made on the spot: a private key in a repository ends up in somebody's trust store. */
import { createSign, generateKeyPairSync } from 'node:crypto';
import { isIPv4, isIPv6 } from 'node:net';

export interface TestCertificate {
  /** PEM */
  readonly key: string;
  /** PEM; self-signed, so it is its own authority. */
  readonly cert: string;
}

const ecdsaWithSha256 = Buffer.from('06082a8648ce3d040302', 'hex');
const commonNameId = Buffer.from('0603550403', 'hex');
const subjectAltNameId = Buffer.from('0603551d11', 'hex');
const basicConstraintsId = Buffer.from('0603551d13', 'hex');

/**
 * An X.509 certificate (RFC 5280) for 127.0.0.1.
 * @param ends as UTCTime
 * @param others further addresses and DNS names. An IPv6 address needs all its 32 digits
 */
export function makeCertificate(
  commonName: string,
  ends = '491231235959Z',
  others: readonly string[] = [],
): TestCertificate {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const name = sequence(der(0x31, sequence(commonNameId, der(0x0c, Buffer.from(commonName)))));
  const validity = sequence(utcTime('200101000000Z'), utcTime(ends));
  const extensions = sequence(
    sequence(subjectAltNameId, der(0x04, sequence(...['127.0.0.1', ...others].map(generalName)))),
    sequence(basicConstraintsId, der(0x04, sequence(der(0x01, Buffer.from([0xff]))))),
  );
  const content = sequence(
    der(0xa0, der(0x02, Buffer.from([2]))),
    der(0x02, Buffer.from([1])),
    sequence(ecdsaWithSha256),
    name,
    validity,
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, extensions),
  );
  const signature = createSign('sha256').update(content).sign(privateKey);
  const bytes = sequence(content, sequence(ecdsaWithSha256), der(0x03, Buffer.from([0]), signature));
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
    cert: `-----BEGIN CERTIFICATE-----\n${lines.join('\n')}\n-----END CERTIFICATE-----\n`,
  };
}

function generalName(name: string): Buffer {
  if (isIPv6(name)) return der(0x87, Buffer.from(name.replaceAll(':', ''), 'hex'));
  return isIPv4(name) ? der(0x87, Buffer.from(name.split('.').map(Number))) : der(0x82, Buffer.from(name));
}

function utcTime(text: string): Buffer {
  return der(0x17, Buffer.from(text));
}

function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(0x30, ...parts);
}

/** Tag, length, value. */
function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const value = Buffer.concat(parts);
  const { length } = value;
  const head =
    length < 128
      ? [tag, length]
      : length < 256
        ? [tag, 0x81, length]
        : [tag, 0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from(head), value]);
}
