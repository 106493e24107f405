import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseBackendTlsPolicy } from '#cluster';
import { findTlsPolicy, findConflictWinner, validateTlsPolicy } from '#gateway';

const target = (name: string, sectionName?: string) => ({
  group: '',
  kind: 'Service',
  name,
  ...(sectionName === undefined ? {} : { sectionName }),
});
const authority = { group: '', kind: 'ConfigMap', name: 'ca' };
const policy = (name: string, spec: object = {}, validation: object = {}) =>
  parseBackendTlsPolicy({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'BackendTLSPolicy',
    metadata: { name, namespace: 'shop', creationTimestamp: '2026-01-01T00:00:00Z' },
    spec: {
      targetRefs: [target('web')],
      validation: { hostname: 'abc.example.com', caCertificateRefs: [authority], ...validation },
      ...spec,
    },
  });
const isFine = () => '';

describe('the policy for a port of a Service', () => {
  const whole = policy('whole');
  const younger = policy('younger');
  const ofPort = policy('of-port', { targetRefs: [target('web', 'https')] });
  const find = (port: string | undefined, service = 'web', namespace = 'shop') =>
    findTlsPolicy([younger, ofPort, whole], {
      namespace,
      name: service,
      port: { name: port, protocol: 'TCP', port: 443 },
    })?.name;

  it('is the one that names it, or the first one for all ports', () => {
    assert.deepEqual([find('https'), find('other'), find(undefined)], ['of-port', 'whole', 'whole']);
    assert.deepEqual([find('https', 'api'), find('https', 'web', 'strange')], [undefined, undefined]);
  });

  it('wins against those with the same target', () => {
    const all = [younger, ofPort, whole];
    assert.deepEqual(
      all.map((one) => findConflictWinner(one, all)?.name),
      ['whole', undefined, undefined],
    );
  });
});

it('a switch asks for the host name, and believes the authorities that can be used', () => {
  const two = { caCertificateRefs: [authority, { ...authority, name: 'missing' }] };
  const problemOf = (key: string) => (key === 'shop/ca' ? '' : `There is no ConfigMap ${key}.`);
  const { accepted, resolved, tls } = validateTlsPolicy(policy('two', {}, two), problemOf);
  assert.deepEqual(tls, { hostname: 'abc.example.com', caCertificates: ['shop/ca'] });
  assert.deepEqual([accepted.reason, resolved.reason], ['Accepted', 'InvalidCACertificateRef']);
});

describe('no request reaches the pods of a policy', () => {
  for (const [name, validation, reasons, spec] of [
    ['whose host name has options', { hostname: 'a.example verify none' }, ['Invalid', 'ResolvedRefs']],
    ['whose host name ends the line', { hostname: 'a\n  server x 10.0.0.1:80' }, ['Invalid', 'ResolvedRefs']],
    ['whose host name is a pattern', { hostname: '*.example.com' }, ['Invalid', 'ResolvedRefs']],
    ['without a host name', { hostname: '' }, ['Invalid', 'ResolvedRefs']],
    [
      'that asks for a URI',
      { subjectAltNames: [{ type: 'URI', uri: 'spiffe://a/b' }] },
      ['Invalid', 'ResolvedRefs'],
    ],
    [
      'that asks for another name',
      { subjectAltNames: [{ type: 'Hostname', hostname: 'b.example.com' }] },
      ['Invalid', 'ResolvedRefs'],
    ],
    [
      'with authorities of a later version',
      { caCertificateRefs: [], wellKnownCACertificates: 'Mesh' },
      ['Invalid', 'ResolvedRefs'],
    ],
    ['with options', {}, ['Invalid', 'ResolvedRefs'], { options: { 'example.com/verify': 'none' } }],
    [
      'with an authority of another kind',
      { caCertificateRefs: [{ ...authority, kind: 'Secret' }] },
      ['NoValidCACertificate', 'InvalidKind'],
    ],
    ['without any authority', { caCertificateRefs: [] }, ['NoValidCACertificate', 'ResolvedRefs']],
  ] as readonly (readonly [string, object, readonly string[], object?])[])
    it(name, () => {
      const { accepted, resolved, tls } = validateTlsPolicy(policy('bad', spec, validation), isFine);
      assert.equal(tls, undefined);
      assert.deepEqual([accepted.reason, resolved.reason], reasons);
    });

  it('whose authorities nobody has read yet', () => {
    const { accepted, tls } = validateTlsPolicy(policy('new'), () => undefined);
    assert.deepEqual([accepted.status, tls], ['Unknown', undefined]);
  });
});
