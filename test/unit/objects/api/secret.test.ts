import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { describe, it } from 'node:test';
import { parseResource } from '#api';
import { makeCertificate } from '#http-server';

const make = (host: string) => makeCertificate(host, Date.parse('2026-01-01'), Buffer.alloc(8, 1));
const { cert, key } = make('www.example.org');
const encode = (text: string) => Buffer.from(text).toString('base64');

function parse(data: Readonly<Record<string, unknown>>, more: Readonly<Record<string, unknown>> = {}) {
  const metadata = { name: 'web', creationTimestamp: null };
  return parseResource({
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/tls',
    metadata,
    data,
    ...more,
  });
}

describe('a Secret', () => {
  it('has a certificate and its key, as kubectl writes them', () => {
    const issuer = make('issuer').cert;
    const parsed = parse({
      'tls.crt': encode(`# our certificate\n\n${cert}\n\n${issuer}`),
      'tls.key': encode(key),
      'ca.crt': encode(issuer),
    });
    assert.ok(parsed.ok && parsed.resource.kind === 'Secret');
    const { pem, hostNames, expiresMs } = parsed.resource.spec;
    assert.deepEqual(hostNames, ['www.example.org']);
    assert.equal(pem, `${cert}${issuer}${key}`);
    assert.ok(expiresMs > Date.parse('2035-01-01'));
    // What is saved is read again.
    const again = parseResource(JSON.parse(JSON.stringify(parsed.resource)), { unknownFields: 'ignore' });
    assert.deepEqual(again, parsed);
  });

  const table: readonly (readonly [what: string, parsed: ReturnType<typeof parse>, problem: RegExp])[] = [
    ['no certificate', parse({ 'tls.key': encode(key) }), /data\["tls\.crt"\] holds no certificate in PEM/],
    [
      'a key that would keep all clients waiting',
      parse({
        'tls.crt': encode(cert),
        'tls.key': encode(
          generateKeyPairSync('rsa', {
            modulusLength: 4160,
            publicKeyEncoding: { type: 'spki', format: 'pem' },
            privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
          }).privateKey,
        ),
      }),
      /data\["tls\.key"\] has more than 4096 bits/,
    ],
    [
      'a key that no client takes',
      parse({
        'tls.crt': encode(cert),
        'tls.key': encode(
          generateKeyPairSync('ec', {
            namedCurve: 'secp224r1',
            publicKeyEncoding: { type: 'spki', format: 'pem' },
            privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
          }).privateKey,
        ),
      }),
      /data\["tls\.key"\] is of the kind secp224r1, which clients refuse/,
    ],
    [
      'hundreds of issuers',
      parse({ 'tls.crt': encode(cert + cert.repeat(300)), 'tls.key': encode(key) }),
      /data\["tls\.crt"\] has more than 100 kB/,
    ],
    ['no key', parse({ 'tls.crt': encode(cert) }), /data\["tls\.key"\] holds no private key/],
    [
      'the key of another certificate',
      parse({ 'tls.crt': encode(cert), 'tls.key': encode(make('other').key) }),
      /data\["tls\.key"\] is not the key of the first certificate/,
    ],
    ['text that is not in base64', parse({ 'tls.crt': cert, 'tls.key': key }), /holds no certificate in PEM/],
    [
      'text in place of entries',
      parse('geheim' as never),
      /data must be a mapping with tls\.crt and tls\.key/,
    ],
    ['a number', parse({ 'tls.crt': 1, 'tls.key': encode(key) }), /data\["tls\.crt"\] must be text/],
    [
      'a password',
      parse({ password: encode('geheim') }, { type: 'Opaque' }),
      /type must be kubernetes\.io\/tls: the L7 switch reads only TLS Secrets/,
    ],
  ];
  for (const [what, parsed, problem] of table) {
    it(`is refused with ${what}, and nothing of it is quoted`, () => {
      assert.ok(!parsed.ok);
      const text = parsed.problems.map(({ message }) => message).join('\n');
      assert.match(text, problem);
      for (const secret of [key.slice(40, 60), encode(key).slice(40, 60), encode('geheim'), 'geheim'])
        assert.ok(!text.includes(secret));
    });
  }
});
