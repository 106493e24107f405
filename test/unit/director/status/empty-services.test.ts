import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { Caches } from '#base';
import { findEmptyServices } from '../../../../src/director/status/empty-services.ts';

/** @param ports each with its desired servers, and with the weight of the server `a` in the kernel */
function classify(ports): string | undefined {
  const owner = { kind: 'VirtualService', namespace: 'default', name: 'web' };
  const services = new Map(
    ports.map(({ servers = { a: {}, b: {} }, ...more }, key) => [
      key,
      { owner, realServers: new Map(Object.entries(servers)), ...more },
    ]),
  );
  const table = new Map(
    ports.flatMap(({ weight }, key) =>
      weight === undefined ? [] : [[key, { realServers: new Map([['a', { config: { weight } }]]) }]],
    ),
  );
  return [...findEmptyServices({ services }, table, new Caches()).values()][0];
}

describe('a VirtualService counts as served only if the kernel gives clients to one of its servers', () => {
  for (const [what, ports, expected] of [
    ['one of two servers has a weight', [{ weight: 1 }], undefined],
    ['one of two ports is served', [{ weight: 0 }, { weight: 1 }], undefined],
    ['all weights are 0', [{ weight: 0 }], 'Unused'],
    ['the kernel lacks the service', [{}], 'Unused'],
    ['only a server that is no longer desired has a weight', [{ weight: 1, servers: { b: {} } }], 'Unused'],
    ['only the sorry server has one', [{ weight: 1, servers: { a: { isSorry: true } } }], 'Unused'],
    [
      'only a server that refuses everybody has one',
      [{ weight: 1, servers: { a: { refuses: true } } }],
      'Unused',
    ],
    ['only probes are served', [{ weight: 0 }, { weight: 1, isForProbes: true }], 'Unused'],
    ['its only servers are other directors', [{ servers: {}, omitsPeers: true }], 'Unused'],
    ['one port has no servers, and the other is unused', [{ servers: {} }, { weight: 0 }], 'Unused'],
    ['it has no servers', [{ servers: {} }], 'NoServers'],
  ])
    it(what, () => assert.equal(classify(ports), expected));
});
