import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { ConnectionSearch } from '../../../../src/director/stats/connection-search.ts';
import { parseConnectionEntry } from '#ipvs';
import { parseConnectionList } from '#overview';
import { desire } from '../../balancing/plan/world.ts';

const lineOf = (state: string, port = 1000): string =>
  `TCP CB007107 ${port} C000020A 0050 0A000001 1F90 ${state}     899\n`;

/** Each chunk takes a second. */
async function search(chunks: readonly string[], limit = 10, later = chunks) {
  let nowMs = 0;
  const searcher = new ConnectionSearch({ monotonicMs: () => nowMs }, async function* () {
    for (const chunk of nowMs === 0 ? chunks : later) {
      nowMs += 1000;
      yield chunk.split('\n').flatMap((line) => parseConnectionEntry(line) ?? []);
    }
  });
  const directory = { name: 'one', reconcile: { desired: desire({}) }, ownerOf: () => undefined };
  return parseConnectionList(await text(searcher.streamResult(directory, { limit, seconds: 3 })));
}

describe('a search for connections', () => {
  it('keeps established ones at its limit, and counts all', async () => {
    const closed = Array.from({ length: 5 }, (_, at) => lineOf('TIME_WAIT', 1001 + at));
    const { connections, gaps } = await search([closed.join(''), lineOf('ESTABLISHED')], 1);
    assert.partialDeepStrictEqual(connections, [
      { client: '203.0.113.7:4096', server: '10.0.0.1:8080', state: 'ESTABLISHED' },
    ]);
    assert.match(gaps[0].message, /lists 1 of 6 /);
  });

  it('finds an entry that the kernel has skipped at first, and lists none twice', async () => {
    const skipped = lineOf('ESTABLISHED', 1001);
    const { connections, gaps } = await search([lineOf('ESTABLISHED')], 10, [lineOf('CLOSE') + skipped]);
    assert.deepEqual(
      [connections.map(({ client }) => client), gaps],
      [['203.0.113.7:4096', '203.0.113.7:4097'], []],
    );
  });

  it('lists an entry once that the kernel repeats within a scan', async () => {
    const [first, second] = [lineOf('ESTABLISHED'), lineOf('ESTABLISHED', 1001)];
    const { connections, matched } = await search([first.repeat(3)], 10, [second.repeat(2)]);
    assert.deepEqual(
      [connections.map(({ client }) => client), matched],
      [['203.0.113.7:4096', '203.0.113.7:4097'], 2],
    );
  });

  it('leaves out the sticky entries that the kernel has invalidated', async () => {
    const { connections } = await search([
      [
        'IP  C00002C8 0000 40000001 0000 C00002D4 0000 ASSURED         594\n',
        'IP  C00002C8 0000 40000001 FFFF C00002D5 FFFF ASSURED         333\n',
        'TCP C00002C8 0000 C000020A FFFF C00002D5 FFFF ASSURED         333\n',
        'TCP C00002C8 1000 C000020A FFFF C00002D3 FFFF ESTABLISHED     333\n',
      ].join(''),
    ]);
    assert.deepEqual(
      connections.map(({ state, server }) => `${state} ${server}`),
      ['STICKY 192.0.2.212:0', 'ESTABLISHED 192.0.2.211:65535'],
    );
  });

  it('ends after its time, and says so', async () => {
    const { matched, gaps } = await search(Array.from({ length: 9 }, (_, at) => lineOf('CLOSE', 1000 + at)));
    assert.equal(matched, 3);
    assert.match(gaps[0].message, /searched only 3 entries/);
  });
});
