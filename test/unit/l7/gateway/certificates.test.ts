import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultQuotas, parseGateway, type GatewayRecord } from '#cluster';
import { listCertificateWarnings } from '../../../../src/l7/gateway/certificate-warnings.ts';
import { findCertificateRefs } from '../../../../src/l7/gateway/certificates.ts';

const listener = (name: string, secrets: readonly string[], hostname = `${name}.example.org`) => ({
  name,
  port: 443,
  protocol: 'HTTPS',
  hostname,
  tls: { certificateRefs: secrets.map((secret) => ({ name: secret })) },
});

/** What its listeners say about certificates that they lack. */
function problemsOf(gateway: GatewayRecord, gateways = [gateway]): readonly (readonly string[])[] {
  const rights = { grantsOf: () => [], gatewaysOf: () => gateways };
  return gateway.listeners.map((each) =>
    findCertificateRefs(gateway, each, rights).flatMap((ref) =>
      ref.kind === 'invalid' ? [ref.message] : [],
    ),
  );
}

const gatewayOf = (name: string, listeners: readonly object[], creationTimestamp = '2026-01-01T00:00:00Z') =>
  parseGateway({
    apiVersion: 'gateway.networking.k8s.io/v1',
    kind: 'Gateway',
    metadata: { name, namespace: 'shop', creationTimestamp },
    spec: { listeners },
  });

it('a Gateway has a limited number of certificates, and a listener says which it lacks', () => {
  const names = Array.from({ length: defaultQuotas.gateway.certificates + 2 }, (_, index) => `c${index}`);
  // One that is named again needs no more.
  const gateway = gatewayOf('site', [listener('a', names.slice(0, 150)), listener('b', names.slice(100))]);
  const refused = problemsOf(gateway);
  assert.deepEqual(
    refused.map((messages) => messages.length),
    [0, 2],
  );
  assert.match(
    refused[1]?.[0] ?? '',
    /Secret shop\/c200 comes after the first 200 certificates of the Gateway/,
  );
});

it('all Gateways of a namespace have a limited number of certificates, the oldest ones first', () => {
  const gateways = Array.from({ length: 6 }, (_, nth) => {
    const names = Array.from(
      { length: defaultQuotas.gateway.certificates },
      (_, index) => `c${nth}-${index}`,
    );
    return gatewayOf(`site-${nth}`, [listener('a', names)], `2026-01-0${6 - nth}T00:00:00Z`);
  });
  const refused = gateways.map((gateway) => problemsOf(gateway, gateways).flat());
  assert.deepEqual(
    refused.map((messages) => messages.length),
    [200, 0, 0, 0, 0, 0],
  );
  assert.match(refused[0]?.[0] ?? '', /after the first 1000 certificates of namespace shop/);
});

describe('a certificate that clients refuse, or soon will, is told', () => {
  const day = 86_400_000;
  const certificate = (hostNames: readonly string[], startsMs = 0, expiresMs = 90 * day) => ({
    hostNames,
    startsMs,
    expiresMs,
  });
  const own = certificate(['a.example.org']);
  for (const [what, given, at, wanted] of [
    ['a valid one', own, { hostname: 'a.example.org', nowMs: 80 * day }, undefined],
    [
      'a week before its end',
      own,
      { hostname: undefined, nowMs: 84 * day },
      /expires at 1970-04-01T00:00:00Z/,
    ],
    ['after its end', own, { hostname: undefined, nowMs: 90 * day }, /has expired at 1970-04-01T00:00:00Z/],
    ['before its beginning', certificate([], day), { hostname: undefined, nowMs: 0 }, /only from 1970-01-02/],
    // It is renewed every four days.
    [
      'one that lives for six days',
      certificate([], 0, 6 * day),
      { hostname: undefined, nowMs: 4 * day },
      undefined,
    ],
    [
      'the same near its end',
      certificate([], 0, 6 * day),
      { hostname: undefined, nowMs: 5 * day },
      /expires at/,
    ],
    [
      'one for another host',
      own,
      { hostname: 'b.example.org', nowMs: undefined },
      /is not for b\.example\.org/,
    ],
    ['one for a host of many', own, { hostname: '*.example.org', nowMs: undefined }, undefined],
    [
      'one for all hosts',
      certificate(['*.example.org']),
      { hostname: 'a.example.org', nowMs: undefined },
      undefined,
    ],
    [
      'a star for two labels',
      certificate(['*.example.org']),
      { hostname: 'a.b.example.org', nowMs: undefined },
      /is not for/,
    ],
  ] as const)
    it(what, () => {
      const told = listCertificateWarnings('shop/web', given, at).join(' ');
      if (wanted === undefined) assert.equal(told, '');
      else assert.match(told, wanted);
    });
});
