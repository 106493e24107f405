import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { addressPoolSpecSchema } from '../../../../src/objects/api/address-pool/address-pool.ts';
import { directorConfigurationSchema } from '../../../../src/objects/api/director/director-configuration.ts';
import { parseResource } from '#api';
import { realServerSpecSchema } from '../../../../src/objects/api/real-server/real-server.ts';
import { foreignKeywords } from '../../../../src/objects/api/schema/foreign-keywords.ts';
import { virtualServiceSpecSchema } from '../../../../src/objects/api/virtual-service/virtual-service.ts';
import { realServer, virtualService } from './objects.ts';
import { bgpPeerSpecSchema } from '../../../../src/objects/api/bgp-peer/bgp-peer.ts';

function messagesOf(object: unknown): readonly string[] {
  const parsed = parseResource(object);
  return parsed.ok ? [] : parsed.problems.map(({ message }) => message);
}

describe('a keyword of another load balancer', () => {
  it('gets the name of our field, at any depth and in any spelling', () => {
    const said = 'is not a field here; for this keyword of';
    assert.deepEqual(
      messagesOf(
        virtualService({ lb_algo: 'rr', lbKind: 'DR', healthCheck: { tcp: {}, delay_loop: 6 } }),
      ).toSorted(),
      [
        `spec.healthCheck.delay_loop ${said} keepalived, write healthCheck.intervalSeconds`,
        `spec.lbKind ${said} keepalived, write spec.forwarding.method of a VirtualService`,
        `spec.lb_algo ${said} keepalived, write spec.scheduler of a VirtualService`,
      ],
    );
    assert.deepEqual(messagesOf(realServer({ quiescent: true })), [
      `spec.quiescent ${said} ldirectord, write spec.onFailure of a VirtualService`,
    ]);
  });

  it('is a misspelling where our field has the same name', () => {
    assert.deepEqual(messagesOf(virtualService({ sorry_server: {} })), [
      'spec.sorry_server is not a field here; did you mean "sorryServer"?',
    ]);
  });

  it('leads to a field that exists', () => {
    const schemas = {
      VirtualService: virtualServiceSpecSchema,
      RealServer: realServerSpecSchema,
      AddressPool: addressPoolSpecSchema,
      BGPPeer: bgpPeerSpecSchema,
      DirectorConfiguration: directorConfigurationSchema,
    };
    for (const advice of Object.values(foreignKeywords).flatMap((keywords) => Object.values(keywords))) {
      const [path = '', , , kind = 'VirtualService'] = advice
        .replace(/^spec\./, '')
        .replaceAll('[]', '.0')
        .split(' ');
      const value = path
        .split('.')
        .reduceRight<unknown>((inner, key) => (key === '0' ? [inner] : { [key]: inner }), null);
      const { error } = schemas[kind as keyof typeof schemas].safeParse(value);
      assert.ok(
        error?.issues.some((issue) => issue.path.join('.') === path),
        advice,
      );
    }
  });
});
