import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { it } from 'node:test';
import { parseResource } from '#api';
import { makeCertificate } from '#http-server';

const authority = { group: '', kind: 'ConfigMap', name: 'ca' };
const target = { group: 'networking.lvs-operator.io', kind: 'RealServer', name: 'web' };
const policy = (validation: object, spec: object = {}) => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'BackendTLSPolicy',
  metadata: { name: 'web' },
  spec: { targetRefs: [target], validation: { hostname: 'a.example.org', ...validation }, ...spec },
});
const configMap = (data: object) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'ca' }, data });

function problemsOf(object: object): readonly string[] {
  const parsed = parseResource(object);
  return parsed.ok ? [] : parsed.problems.map(({ path, message }) => `${path.join('.')} ${message}`);
}

it('a BackendTLSPolicy in a file is for RealServers, with authorities and one name', () => {
  const caCertificateRefs = [authority];
  const named = (hostname: string) => [{ type: 'Hostname', hostname }];
  assert.deepEqual(problemsOf(policy({ caCertificateRefs, subjectAltNames: named('a.example.org') })), []);
  assert.deepEqual(problemsOf(policy({ wellKnownCACertificates: 'System' })), []);
  for (const [object, wanted] of [
    [policy({}), /either caCertificateRefs or wellKnown/],
    [
      policy({ caCertificateRefs, wellKnownCACertificates: 'System' }),
      /either caCertificateRefs or wellKnown/,
    ],
    [policy({ caCertificateRefs, subjectAltNames: named('b.example.org') }), /must be a\.example\.org/],
    [
      policy({ caCertificateRefs, subjectAltNames: [{ type: 'URI', uri: 'spiffe://a/b' }] }),
      /does not match URIs/,
    ],
    [policy({ caCertificateRefs }, { targetRefs: [{ ...target, kind: 'Service' }] }), /empty for a Service/],
    [policy({ caCertificateRefs }, { options: { a: 'b' } }), /no TLS options/],
  ] as const)
    assert.match(problemsOf(object).join('\n'), wanted);
});

it('a ConfigMap in a file holds authorities, which are written anew', () => {
  const { cert } = makeCertificate('authority', Date.now(), randomBytes(8));
  const parsed = parseResource(configMap({ 'ca.crt': `of the shop\n\n${cert}\n\n`, other: 'skipped' }));
  assert.ok(parsed.ok && parsed.resource.kind === 'ConfigMap');
  assert.equal(parsed.resource.spec.pem, `${cert.trim()}\n`);
  assert.match(problemsOf(configMap({})).join(), /reads only ConfigMaps with CA certificates/);
  assert.match(problemsOf(configMap({ 'ca.crt': 'none' })).join(), /holds no certificate in PEM/);
  const damaged = cert.replace(/^[A-Za-z0-9+/]{64}$/m, '');
  assert.match(problemsOf(configMap({ 'ca.crt': damaged })).join(), /holds a certificate that is damaged/);
});
