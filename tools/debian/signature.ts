/**
 * Verifies the index of a Debian release, InRelease. Other distributions have neither Debian's keys nor always a program
 * for OpenPGP. Each stable release is signed with an Ed25519 key of its own, which Node.js can verify (RFC 9580).
 */
import { createHash, createPublicKey, verify } from 'node:crypto';

/** `gpg -v --list-packets /usr/share/keyrings/debian-archive-SUITE-stable.gpg` prints them as pkey[1], after "40". */
export const releaseKeys: Readonly<Record<string, string>> = {
  // Fingerprint 4D64FEC119C2029067D6E791F8D2585B8783D481
  bookworm: '77B674B2BC2E86507A24A16471FE075384924BFC5C45FC04416CEB72B7FA004A',
  // Fingerprint 41587F7DB8C774BCCF131416762F67A0B2C39DE4
  trixie: '465875397F3828F25179D00FFCCED6C4F144B615B2A40A7C9EF79D161A9A5F4A',
};

const signedMessage =
  /^-----BEGIN PGP SIGNED MESSAGE-----\n(?:.+\n)*\n([^]*?)\n-----BEGIN PGP SIGNATURE-----\n(?:.+\n)*\n([^=-]+)/;
/** A signature packet begins with its version (4), its type (text) and its algorithm (EdDSA). */
const eddsaOfText = Buffer.from([4, 1, 22]);
const hashes: Readonly<Record<number, string>> = { 8: 'sha256', 10: 'sha512' };

/** @returns the part of the message that the key has signed, or undefined if it has not signed it */
export function readSignedText(message: string, key: string): string | undefined {
  const [, body = '', armor = ''] = signedMessage.exec(message) ?? [];
  const text = body.replaceAll(/^- |[ \t]+$/gm, '');
  try {
    const packets = [...splitPackets(Buffer.from(armor, 'base64'))];
    return packets.some((packet) => isSignatureOf(text, packet, key)) ? text : undefined;
  } catch (error) {
    // A packet is cut off.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Section 4.2. GnuPG writes the legacy headers, and Sequoia the current ones. */
function* splitPackets(bytes: Buffer): Generator<Buffer> {
  for (let rest = bytes; rest.length > 0;) {
    const [tag = 0, first = 0] = rest;
    const isLegacy = (tag & 0x40) === 0;
    const size = isLegacy ? 1 << (tag & 3) : first < 192 ? 1 : 2;
    const length = rest.readUIntBE(1, size) - (isLegacy || size === 1 ? 0 : (192 << 8) - 192);
    yield rest.subarray(1 + size, 1 + size + length);
    rest = rest.subarray(1 + size + length);
  }
}

/** Sections 5.2.3 and 5.2.4. */
function isSignatureOf(text: string, packet: Buffer, key: string): boolean {
  const hash = hashes[packet.readUInt8(3)];
  if (hash === undefined || !packet.subarray(0, 3).equals(eddsaOfText)) return false;
  const hashed = packet.subarray(0, 6 + packet.readUInt16BE(4));
  const trailer = Buffer.from([4, 0xff, 0, 0, 0, 0]);
  trailer.writeUInt32BE(hashed.length, 2);
  const digest = createHash(hash)
    .update(text.replaceAll('\n', '\r\n'))
    .update(hashed)
    .update(trailer)
    .digest();

  // The unhashed subpackets and two bytes of the digest follow. Then come R and S, each without its leading zeros.
  let at = hashed.length + 2 + packet.readUInt16BE(hashed.length) + 2;
  const signature = Buffer.alloc(64);
  for (const end of [32, 64]) {
    const length = Math.ceil(packet.readUInt16BE(at) / 8);
    packet.copy(signature, end - length, at + 2, at + 2 + length);
    at += 2 + length;
  }
  const jwk = { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(key, 'hex').toString('base64url') };
  return verify(null, digest, createPublicKey({ key: jwk, format: 'jwk' }), signature);
}
