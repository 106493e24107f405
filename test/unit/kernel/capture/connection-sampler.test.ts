import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { parseIpAddress } from '#base';
import { ConnectionSampler, type Flow, type SamplerOptions } from '#capture';
import type { Frame } from '../../../../src/kernel/capture/packet-ring.ts';
import { bucketLimitsOf, SampleBudget } from '../../../../src/kernel/capture/sample-budget.ts';
import { bucketCount } from '../../../../src/kernel/capture/sample-filter.ts';

const scope = { listeners: [{ vip: parseIpAddress('192.0.2.10'), port: 80, endPort: 80 }], guePorts: [] };
/** From 203.0.113.7:4096 to 192.0.2.10:80. */
const syn = Buffer.from(
  '450000280000000040060000cb007107c000020a' + '1000005000000001000000005002ffff00000000',
  'hex',
);

function open(openRing?: SamplerOptions['openRing']) {
  const flows: Flow[] = [];
  let waiting = { packets: [] as readonly Buffer[], lost: 0 };
  let nowMs = 0;
  const read = (onFrame: (frame: Frame) => void) => {
    for (const bytes of waiting.packets)
      onFrame({
        bytes,
        linkOffset: 0,
        networkOffset: 0,
        end: bytes.length,
        length: bytes.length,
        isOutgoing: false,
        wallMs: nowMs,
      });
    return { frames: waiting.packets.length, lost: waiting.lost };
  };
  const ring = { read, setFilter: () => undefined, setOutgoing: () => {}, close: () => {} };
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const sampler = new ConnectionSampler(
    { openRing: openRing ?? (() => ring), clock },
    (flow) => flows.push(flow) > 0,
  );
  const second = (packets: readonly Buffer[] = [], lost = 0): number => {
    waiting = { packets, lost };
    nowMs += 1000;
    return sampler.read({ scope, focusEndpoints: [], capturesOutgoing: true });
  };
  second();
  return { sampler, flows, second };
}

describe('the sampler of connections', () => {
  it('tells a repeated SYN from one that has passed two interfaces', () => {
    const { flows, second } = open();
    second([syn, syn]);
    assert.partialDeepStrictEqual(flows, [
      { client: '203.0.113.7', vip: '192.0.2.10', port: 80, isSynRepeated: false },
    ]);
    second([syn]);
    assert.deepEqual(
      flows.map(({ isSynRepeated }) => isSynRepeated),
      [true],
    );
  });

  it('records when packets were lost, and admits a lasting loss until it ends', () => {
    const { sampler, flows, second } = open();
    second([syn], 1);
    assert.deepEqual([flows[0].controlSeenMs, sampler.problem], [0, undefined]);
    for (let count = 0; count < 15; count++) second([syn], 1);
    assert.match(sampler.problem, /more packets than it can sample/);
    for (let count = 0; count < 5; count++) second();
    assert.equal(sampler.problem, undefined);
  });

  it('samples a quiet endpoint whole once a client that a thinned sample has left out repeats its SYN', () => {
    const { flows, second } = open();
    const synOf = (clientPort: number, port: number): Buffer => {
      const packet = Buffer.from(syn);
      packet.writeUInt16BE(clientPort, 20);
      packet.writeUInt16BE(port, 22);
      return packet;
    };
    const clients = (first: number): Buffer[] => Array.from({ length: 8 }, (_, at) => synOf(first + at, 80));
    const countSampled = (packets: readonly Buffer[]): number => {
      flows.length = 0;
      second(packets);
      return flows.length;
    };
    second(Array.from({ length: 24_000 }, (_, at) => synOf(at, 1000 + (at % 1000))));
    second([...clients(100), ...clients(100)]);
    assert.ok(countSampled(clients(200)) <= 2, 'a SYN on two interfaces is no repeat');
    second(clients(200));
    assert.equal(countSampled(clients(300)), 8);
  });

  it('keeps reading often in a lull between two bursts, and slows down when it lasts', () => {
    const { second } = open();
    assert.equal(second(Array.from({ length: 7499 }, () => syn)), 200);
    const pauses = Array.from({ length: 10 }, () => second());
    assert.deepEqual([pauses[0], pauses.at(-1)], [250, 1000]);
  });

  it('says why it has no socket', () => {
    assert.match(open(() => 'EPERM').sampler.problem, /\(EPERM\).*CAP_NET_RAW/);
  });

  it('survives any packet', async () => {
    const { sampler, second } = open();
    const packets = fc.tuple(
      fc.uint8Array({ maxLength: 120, size: 'max' }),
      fc.constantFrom(0x40, 0x45, 0x4f, 0x60),
      fc.constantFrom(1, 4, 6, 17, 41, 47, 58, 132),
    );
    second(
      (await fc.sample(packets, 3000)).map(([bytes, version, protocol]) =>
        Object.assign(Buffer.from(bytes), { 0: version, 6: protocol, 9: protocol }),
      ),
    );
    assert.equal(sampler.problem, undefined);
  });

  it('thins a flooded endpoint, and only the plain packets of a chatty one, and leaves a quiet one whole', () => {
    const budget = new SampleBudget();
    for (let count = 0; count < 20_000; count++) {
      budget.count(1, count, 'control');
      budget.count(2, count < 500 ? 7 : count, 'plain');
    }
    budget.count(3, 0, 'control');
    budget.adjust(1, []);
    const thinning = [1, 2, 3].map((endpoint) =>
      Object.values(bucketLimitsOf(budget.selection, endpoint)).map((limit) => bucketCount / limit),
    );
    assert.deepEqual(
      [thinning, budget.selection.muted],
      [
        [
          [64, 64],
          [1, 16],
          [1, 1],
        ],
        [7],
      ],
    );
  });
});
