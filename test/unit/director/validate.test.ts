import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { apiVersion, parseDirectorConfiguration } from '#api';
import { validateManifests } from '#director';
import { file, labPool, realServer, virtualService } from '../../kernel/director-objects.ts';
import { temporaryFolder } from '../objects/manifests/temporary-folder.ts';

function warningsOf(settings: object, spec: object = {}): string[] {
  const failover = { directors: ['192.0.2.1', '192.0.2.2'], ...settings };
  const parsed = parseDirectorConfiguration({ apiVersion, kind: 'DirectorConfiguration', failover });
  assert.ok(parsed.ok);
  const manifest = file(
    labPool,
    virtualService('web', '192.0.2.150', spec),
    realServer('web', '198.51.100.11'),
  );
  using folder = temporaryFolder({ 'web.yaml': manifest });
  return validateManifests([folder.path], parsed.value).problems.map(
    ({ severity, reason }) => `${severity} ${reason}`,
  );
}

describe('validation with the configuration of a director', () => {
  const gatewayAddresses = ['198.51.100.254'];

  it('finds NAT without a moving gateway', () => {
    assert.deepEqual(warningsOf({}), ['warning NoMovingGateway']);
    assert.deepEqual(warningsOf({ gatewayAddresses }), []);
  });

  it('finds directors of both families', () => {
    const directors = ['2001:db8:c::1', '192.0.2.2'];
    assert.deepEqual(warningsOf({ gatewayAddresses, directors }), ['warning MixedFamilies']);
  });

  it("finds a VIP that is a director's address", () => {
    const directors = ['192.0.2.1', '192.0.2.150'];
    assert.deepEqual(warningsOf({ gatewayAddresses, directors }), ['warning AddressOfPeer']);
  });

  it('finds a VIP that each director would allocate on its own', () => {
    for (const addresses of [[{ pool: 'lab' }], [{ ip: '192.0.2.150' }, { pool: 'lab' }]])
      assert.deepEqual(
        warningsOf({ gatewayAddresses }, { addresses }).filter((one) => one !== 'note ServerShared'),
        ['warning AllocatedSeparately'],
      );
  });

  it('finds an advert interval that is rounded', () => {
    assert.deepEqual(warningsOf({ gatewayAddresses, advertMilliseconds: 125 }), ['warning AdvertRounded']);
  });
});

describe('validation of a weightPolicy without a cluster', () => {
  const configure = (prometheus?: object) =>
    parseDirectorConfiguration({ apiVersion, kind: 'DirectorConfiguration', prometheus });
  const reasonsOf = (weightPolicy: object, prometheus?: object): string[] => {
    const parsed = configure(prometheus);
    assert.ok(parsed.ok);
    const web = virtualService('web', '192.0.2.150', { scheduler: 'wlc', weightPolicy });
    using folder = temporaryFolder({ 'web.yaml': file(labPool, web, realServer('web', '198.51.100.11')) });
    return validateManifests([folder.path], parsed.value).problems.map(
      ({ severity, reason }) => `${severity} ${reason}`,
    );
  };

  it('warns only about what needs pods', () => {
    const metrics = { source: 'Endpoint', endpoint: { port: 9500 } };
    assert.deepEqual(reasonsOf({ type: 'InFlight' }), []);
    assert.deepEqual(reasonsOf({ type: 'LVSDynamicFeedback', metrics }), []);
    assert.deepEqual(reasonsOf({ type: 'CapacityEstimate' }), ['warning NeedsCluster']);
  });

  it('warns about a query without a Prometheus', () => {
    const metrics = { source: 'Prometheus', prometheus: { query: 'up', windowSeconds: 60 } };
    assert.deepEqual(reasonsOf({ type: 'CapacityEstimate', metrics }), ['warning NoPrometheus']);
    assert.deepEqual(
      reasonsOf({ type: 'CapacityEstimate', metrics }, { url: 'http://[2001:db8::9]:9090/p' }),
      [],
    );
  });

  it('refuses a Prometheus that cannot be used, or would get a token without TLS', () => {
    for (const url of [
      'prometheus:9090',
      'http://user:secret@host',
      'http://2001:db8::9:9090',
      'http://host?a',
    ])
      assert.equal(configure({ url }).ok, false, url);
    assert.equal(configure({ url: 'http://host', tokenFile: '/etc/token' }).ok, false);
    assert.equal(configure({ url: 'https://host', tokenFile: '/etc/token' }).ok, true);
  });
});
