import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import { desire, facts, realServer, virtualService } from '../world.ts';

const self = '10.0.0.1';

function serve(method: string, addresses: readonly string[], otherDirectors?: readonly string[], own = self) {
  const directors = [own, ...(otherDirectors ?? [])].map(parseIpAddress);
  const failover = otherDirectors && {
    directors,
    gatewayAddresses: [parseIpAddress('10.0.0.254')],
    isFromFiles: true,
  };
  const state = desire({
    virtualServices: [virtualService('web', { forwarding: { method } })],
    realServers: [realServer('a', 'web', [...addresses])],
    facts: { ...facts, failover, otherDirectors: otherDirectors?.map(parseIpAddress) },
  });
  return {
    rejections: state.rejections
      .filter(({ reason }) => reason !== 'TunnelMtu')
      .map(({ reason, severity }) => `${severity} ${reason}`),
    realServers: [...state.services.values()].flatMap(({ realServers }) =>
      [...realServers.values()].map(({ key }) => key.rip),
    ),
  };
}

const warned = ['warning DirectorIsRealServer'];

describe('a director that is a real server, too: packets do not go in a circle', () => {
  const scenarios: readonly (readonly [
    string,
    string,
    readonly string[],
    readonly string[],
    readonly string[],
  ])[] = [
    [
      'DR to itself and to another director',
      'DR',
      [self, '10.0.0.5', '10.0.0.6'],
      [self, '10.0.0.6'],
      warned,
    ],
    ['TUN to itself and to another director', 'TUN', [self, '10.0.0.5'], [self], warned],
    ['DR to itself and to hosts that are no directors', 'DR', [self, '10.0.0.6'], [self, '10.0.0.6'], []],
    [
      'DR to another director, which chooses again',
      'DR',
      ['10.0.0.5', '10.0.0.6'],
      ['10.0.0.5', '10.0.0.6'],
      [],
    ],
    ['NAT to itself and to another director', 'NAT', [self, '10.0.0.5'], [self, '10.0.0.5'], []],
  ];
  for (const [name, method, addresses, realServers, refusals] of scenarios)
    it(name, () =>
      assert.deepEqual(serve(method, addresses, ['10.0.0.5']), { realServers, rejections: refusals }),
    );

  it('where the directors are named by their addresses in a second network, it warns', () => {
    assert.deepEqual(serve('DR', [self, '10.0.0.5'], ['192.0.2.2'], '192.0.2.1').rejections, warned);
  });

  it('where other directors are not known, it warns', () => {
    assert.deepEqual(serve('DR', [self, '10.0.0.5']), {
      realServers: [self, '10.0.0.5'],
      rejections: warned,
    });
    assert.deepEqual(serve('DR', [self]), { realServers: [self], rejections: [] });
  });
});
