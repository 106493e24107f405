import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseIpAddress } from '#base';
import { RelayedConnections } from '../../../../src/director/host/relayed-connections.ts';
import { settle } from '../../lib/kube/fake-time.ts';

const vip = parseIpAddress('192.0.2.150');
const own = { destination: vip, destinationPort: 80 };
const page = [
  { ...own, destinationPort: 81 },
  { ...own, destination: parseIpAddress('192.0.2.151') },
];
const ports = [{ vip, port: 80, endPort: 80 }];
type Page = typeof page;
const pages = (count: number): Page[] => Array.from({ length: count }, () => page);

function open(parts: readonly (Page | Error | Promise<Page>)[]) {
  const file = { parts, reads: 0, scans: 0 };
  async function* read(): AsyncGenerator<Page> {
    file.scans++;
    for (const part of file.parts) {
      file.reads++;
      if (part instanceof Error) throw part;
      yield part;
    }
  }
  const passed = new RelayedConnections(read, () => 0);
  /** What so many reconciles are told. */
  const check = async (times: number): Promise<(number | undefined)[]> => {
    const counts = [];
    while (counts.length < times) {
      counts.push(passed.count(ports));
      await settle();
    }
    return counts;
  };
  return { file, passed, check };
}

describe('connections that are relayed to a drained director', () => {
  it('are counted by VIP and port, and end with the second empty scan', async () => {
    const { file, check } = open([[...page, own], [own]]);
    assert.deepEqual(await check(2), [undefined, 2]);
    file.parts = [page];
    assert.deepEqual(await check(4), [2, 2, 0, 0]);
    assert.equal(file.scans, 4, 'then the table is left alone');
  });

  it('are unknown while the kernel has not answered, and only one scan runs', async () => {
    const { file, check } = open([page, new Promise(() => {})]);
    assert.deepEqual(await check(3), [undefined, undefined, undefined]);
    assert.equal(file.scans, 1);
  });

  it('are unknown if the table cannot be read', async () => {
    assert.deepEqual(await open([page, new Error('ENOMEM')]).check(3), [undefined, undefined, undefined]);
  });

  it('are found at the end of a large table', async () => {
    assert.deepEqual(await open([...pages(300), [own]]).check(3), [undefined, 1, 1]);
  });

  it('are counted anew for other ports and for the next drain, which ends a running scan', async () => {
    const { file, passed, check } = open([page]);
    assert.deepEqual(await check(3), [undefined, undefined, 0]);
    file.parts = pages(300);
    file.reads = 0;
    assert.equal(passed.count([...ports, ...ports]), undefined);
    passed.forget();
    await settle();
    assert.equal(file.reads, 1);
    assert.deepEqual(await check(1), [undefined]);
  });
});
