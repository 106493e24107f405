import assert from 'node:assert/strict';
import { it } from 'node:test';
import { desire, facts, realServer, virtualService } from '../world.ts';

it('only a hash behind routers lets connections begin in the middle', () => {
  const sloppy = (hashed: string, other: string) =>
    desire({
      virtualServices: [
        virtualService('hashed', { addresses: [{ ip: hashed }], scheduler: 'mh' }),
        virtualService('other', { addresses: [{ ip: other }] }),
      ],
      realServers: [realServer('a', 'hashed', ['10.0.0.5']), realServer('b', 'other', ['10.0.0.5'])],
      facts,
    }).sysctls.get('net/ipv4/vs/sloppy_tcp');
  const [inNetwork, routed] = ['192.0.2.10', '192.0.2.200'];
  assert.deepEqual([sloppy(inNetwork, routed), sloppy(routed, inNetwork)], [undefined, '1']);
});
