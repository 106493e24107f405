import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Caches, objectKey } from '#base';
import { takeOutRefusingServers } from '#plan';

const owner = { kind: 'VirtualService', namespace: 'shop', name: 'web' };

/** @returns the weight of a server that refuses connections, beside one other server */
function weighRefusing({ own = {}, other = {}, scheduler = 'wlc', ftpPort }): number {
  const realServers = new Map(
    [own, other].map(({ weight = 1, forwarding = 'NAT', ...more }, index) => [
      `10.0.0.${index}:80`,
      { key: { rip: `10.0.0.${index}`, port: 80 }, config: { weight, forwarding }, ...more },
    ]),
  );
  const key = { kind: 'address', protocol: 'TCP', vip: '192.0.2.1', port: 80 };
  const desired = {
    services: new Map([['web', { key, owner, config: { scheduler, flags: 0 }, realServers }]]),
    ruleSources: { parts: new Map([[objectKey(owner), { ftp: ftpPort && [{ port: ftpPort }] }]]) },
  };
  const refusals = new Map([['10.0.0.0:80', 'New']]);
  const { services } = takeOutRefusingServers(
    desired,
    { refusals, hasDroppedResets: false },
    new Caches(),
  ).desired;
  return services.get('web').realServers.get('10.0.0.0:80').config.weight;
}

for (const [when, setUp, weight] of [
  ['another one works', {}, 0],
  ['another port of its service is FTP', { ftpPort: 21 }, 0],
  ['its port is FTP', { ftpPort: 80 }, 1],
  ['the scheduler hashes', { scheduler: 'mh' }, 1],
  ['it has DR', { own: { forwarding: 'DR' } }, 1],
  ['the other one has weight 0', { other: { weight: 0 } }, 1],
  ['the other one only rejects clients', { other: { refuses: true } }, 1],
] as const)
  it(`a server that refuses connections has weight ${weight} if ${when}`, () => {
    assert.equal(weighRefusing(setUp), weight);
  });

it('a client whose refusal was hidden can still move after the server has returned', () => {
  const desired = { services: new Map(), ruleSources: { parts: new Map() } };
  const input = { refusals: new Map(), hasDroppedResets: true };
  assert.equal(takeOutRefusingServers(desired, input, new Caches()).desired.hasDroppedResets, true);
});
