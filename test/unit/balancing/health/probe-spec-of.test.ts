import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import {
  healthCheckSchema,
  healthCheckViolations,
} from '../../../../src/objects/api/virtual-service/health-check.ts';
import { formatFieldPath } from '../../../../src/objects/api/schema/problem.ts';
import { probeSpecOf } from '../../../../src/balancing/health/probe-spec-of.ts';
import { tlsReferences } from '../../../../src/balancing/health/probe-spec.ts';
import { specOf } from './checks.ts';
import { isForbiddenTarget } from '../../../../src/balancing/health/probes/target-guard.ts';
import { writtenChecks } from './written-checks.ts';

function violationsOf(written: object): string[] {
  const parsed = healthCheckSchema.safeParse(written);
  if (!parsed.success) return parsed.error.issues.map(({ path }) => `schema ${path.join('.')}`);
  return healthCheckViolations(parsed.data, []).map(({ path }) => formatFieldPath(path));
}

describe('a health check as it is written', () => {
  for (const [scenario, written, ...fields] of writtenChecks)
    it(scenario, () => assert.deepEqual(violationsOf(written), fields));

  const malformed: [scenario: string, written: object, field: string][] = [
    ['a path with a line break', { http: { path: '/\r\nHost: x' } }, 'http.path'],
    [
      'a header value with a line break',
      { http: { headers: [{ name: 'A', value: 'b\nc' }] } },
      'http.headers.0.value',
    ],
    ['a method that changes things', { http: { method: 'POST' } }, 'http.method'],
    ['a host with a line break', { http: { host: 'a\r\nb' } }, 'http.host'],
    ['a name to greet with that carries a command', { smtp: { heloName: 'a\r\nRCPT' } }, 'smtp.heloName'],
    ['half a byte', { tcp: { send: { hex: 'abc' } } }, 'tcp.send.hex'],
  ];
  for (const [scenario, written, field] of malformed) {
    it(`refuses ${scenario}`, () => assert.deepEqual(violationsOf(written), [`schema ${field}`]));
  }

  it('refuses a domain name that DNS cannot hold', () => {
    assert.deepEqual(violationsOf({ dns: { name: `${'a'.repeat(64)}.example` } }), ['dns.name']);
  });

  it('has the defaults that are promised', () => {
    const { intervalSeconds, timeoutSeconds, successThreshold, failureThreshold, initialState, http } =
      healthCheckSchema.parse({ http: {} });
    assert.deepEqual(
      [intervalSeconds, timeoutSeconds, successThreshold, failureThreshold, initialState, http?.statuses],
      [2, 1, 2, 3, 'Down', ['200-399']],
    );
    assert.equal(healthCheckSchema.parse({ https: {} }).https?.tls.insecureSkipVerify, false);
  });
});

describe('the probe spec of a check', () => {
  const read = (written: object) => probeSpecOf(healthCheckSchema.parse(written));

  it('has the type and its settings, with all defaults', () => {
    const { type, settings, tls } = specOf({ http: { path: '/x' } });
    assert.deepEqual(
      [type, settings, tls],
      ['http', { method: 'GET', path: '/x', headers: [], statuses: ['200-399'] }, undefined],
    );
  });

  it('verifies the server by default, and takes TLS 1.2 at least', () => {
    for (const written of [{ https: {} }, { grpc: { tls: {} } }, { smtp: { startTls: {} } }]) {
      const { tls } = specOf(written);
      assert.deepEqual(
        [tls?.insecureSkipVerify, tls?.minVersion, tlsReferences(tls)],
        [false, 'TLSv1.2', undefined],
      );
    }
  });

  it('names the objects that it refers to', () => {
    const refs = { caBundleRef: { name: 'ca' }, clientCertificateRef: { name: 'client' } };
    for (const written of [{ https: { tls: refs } }, { grpc: { tls: refs } }, { smtp: { startTls: refs } }])
      assert.deepEqual(tlsReferences(specOf(written).tls), {
        caBundle: { name: 'ca', key: 'ca.crt' },
        clientCertificate: { name: 'client' },
      });
  });

  it('there is none for the type none', () =>
    assert.deepEqual(read({ none: {} }), { ok: true, spec: undefined }));

  const refused: [scenario: string, written: object, path: readonly (string | number)[]][] = [
    ['an invalid pattern', { https: { body: { matches: '(?=x)' } } }, ['https', 'body', 'matches']],
    [
      'an address that is none',
      { dns: { name: 'a', expect: ['192.0.2.1', '192.0.2'] } },
      ['dns', 'expect', 1],
    ],
    ['a name in place of an address', { dns: { name: 'a', expect: ['b.example'] } }, ['dns', 'expect', 0]],
    [
      'an MX record without preference',
      { dns: { name: 'a', type: 'MX', expect: ['b.example'] } },
      ['dns', 'expect', 0],
    ],
  ];
  for (const [scenario, written, path] of refused)
    it(`refuses ${scenario}, which no answer could match`, () => {
      const result = read(written);
      assert.deepEqual(result.ok ? undefined : result.path, path);
    });
});

describe('targets that are never probed', () => {
  const table: [ip: string, isForbidden: boolean][] = [
    ['192.0.2.1', false],
    ['10.0.0.1', false],
    ['2001:db8::1', false],
    ['fd00::1', false],
    ['127.0.0.1', true],
    ['127.255.0.9', true],
    ['0.0.0.0', true],
    ['169.254.169.254', true],
    ['100.100.100.200', true],
    ['224.0.0.1', true],
    ['255.255.255.255', true],
    ['::', true],
    ['::1', true],
    ['::7f00:1', true],
    ['fe80::1', true],
    ['ff02::1', true],
    ['fd00:ec2::254', true],
  ];
  for (const [ip, expected] of table)
    it(ip, () => assert.equal(isForbiddenTarget(parseIpAddress(ip)), expected));
});
