import assert from 'node:assert/strict';
import { it } from 'node:test';
import { caCertificatesFile } from '../../../../src/l7/switch/configuration/backend-tls.ts';
import { formatCertificateLists } from '../../../../src/l7/switch/configuration/certificate-list.ts';

it('a certificate with thousands of names does not make HAProxy refuse those of others', () => {
  const hostNames = Array.from({ length: 3000 }, (_, index) => `${'host-'.repeat(12)}${index}.example.org`);
  const certificates = [{ file: 'shop/web', hostNames }];
  const [list = ''] = formatCertificateLists([{ tls: { certificates } }]).values();
  const lines = list.trim().split('\n');
  assert.deepEqual(
    lines.flatMap((line) => line.split(' ').slice(1)),
    hostNames,
  );
  // Its limits.
  assert.ok(lines.every((line) => line.startsWith('shop/web ') && line.length < 65_536));
  assert.ok(lines.every((line) => line.split(' ').length < 2048));
});

it('no Secret has the name of a file with authorities', () => {
  // Certificates are in folders with the names of namespaces.
  assert.doesNotMatch(caCertificatesFile('PEM'), /^[-a-z0-9]+\//);
});
