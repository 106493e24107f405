import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isDropping } from '../../../src/runtime/conntrack-pressure.ts';
import type { Growth, SampledCounts, ServerReading } from '../../../src/director/evidence/server-signs.ts';
import { emptyRecord, expireRecord, updateRecord } from '../../../src/director/evidence/service-record.ts';
import { listNewConnections, readConnectionSample } from '../../../src/ipvs/pure.ts';

/** Five seconds of one server. Packets are given as count and size. */
function reading(
  connections: number,
  [packetsIn, sizeIn]: readonly [number, number],
  [packetsOut, sizeOut]: readonly [number, number],
  sampled: Partial<SampledCounts> = {},
  more: Partial<ServerReading> = {},
): ServerReading {
  const growth: Growth = {
    connections,
    packetsIn,
    packetsOut,
    bytesIn: packetsIn * sizeIn,
    bytesOut: packetsOut * sizeOut,
  };
  return {
    protocol: 'TCP',
    family: 'IPv4',
    isNat: true,
    expectsResponses: false,
    closesConnections: false,
    isWholeTable: true,
    hasPortRange: false,
    wasProbed: false,
    growth,
    sampled: { completed: 0, halfOpen: 0, closed: 0, reset: 0, abandoned: 0, ...sampled },
    ...more,
  };
}

const none = [0, 0] as const;
const dr = { isNat: false };
const busy = { isNat: false, isWholeTable: false };
const udp = { protocol: 'UDP' } as const;
const idle = reading(0, none, none);
const served = reading(5, [25, 71], none, { completed: 5 }, dr);
const stuck = reading(5, [12, 60], none, { halfOpen: 5 }, dr);

const web = { expectsResponses: true, closesConnections: true };
const hung = reading(5, [20, 71], [15, 52], { completed: 5, abandoned: 4 });
const waiting = reading(5, [15, 71], [10, 56], { completed: 5 });
const stalled = reading(5, [25, 71], [40, 1100], { completed: 5, abandoned: 4 });
const oneWay = reading(5, [25, 300], [20, 52], { completed: 5, closed: 5 });

/** @returns the reported faults after these readings, each of the servers a, b and so on */
function play(steps: readonly (readonly ServerReading[])[]): Record<string, string> {
  let record = emptyRecord;
  for (const [step, readings] of steps.entries()) {
    const byServer = new Map(readings.map((one, index) => [String.fromCodePoint(97 + index), one]));
    record = expireRecord(updateRecord(record, byServer, step * 5000), () => true, step * 5000);
  }
  return Object.fromEntries(
    [...record.doubts].flatMap(([name, doubt]) => (doubt.isReported ? [[name, doubt.fault]] : [])),
  );
}

const times = (count: number, ...readings: ServerReading[]) => Array.from({ length: count }, () => readings);

describe('traffic shows a fault of a real server', () => {
  const cases: [string, ServerReading[][], Record<string, string>][] = [
    ['NAT without responses', times(3, reading(5, [12, 60], none)), { a: 'NoResponse' }],
    [
      'SCTP with only aborts',
      times(3, reading(5, [5, 68], [5, 36], { completed: 5 }, { protocol: 'SCTP' })),
      { a: 'ConnectionsRefused' },
    ],
    [
      'DR in a large table, where some rejected clients repeat their SYN',
      times(3, reading(3, [4, 60], none, { halfOpen: 3 }, busy)),
      { a: 'HandshakeIncomplete' },
    ],
    ['NAT with only resets', times(3, reading(5, [5, 60], [5, 40])), { a: 'ConnectionsRefused' }],
    [
      'NAT with ICMP errors',
      times(3, reading(5, [5, 60], [5, 88], { halfOpen: 5 })),
      { a: 'ConnectionsRefused' },
    ],
    [
      'the same outside the sample',
      times(3, reading(5, [5, 80], [5, 128], {}, { family: 'IPv6', isWholeTable: false })),
      { a: 'ConnectionsRefused' },
    ],
    [
      'a DR server outside the sample that serves only our probe',
      [0, 1, 0].map((probes) => [
        reading(5 + probes, [5 + 5 * probes, 60 + 11 * probes], none, {}, { ...busy, wasProbed: probes > 0 }),
      ]),
      { a: 'HandshakeIncomplete' },
    ],
    [
      'a DR server that refuses, outside the sample',
      times(3, reading(5, [5, 60], none, {}, busy)),
      { a: 'HandshakeIncomplete' },
    ],
    [
      'a silent DR server outside the sample',
      times(3, reading(5, [14, 60], none, {}, busy)),
      { a: 'HandshakeIncomplete' },
    ],
    ['a NAT server that hangs', times(3, hung), { a: 'EmptyResponses' }],
    ['one whose clients give up only now and then', [[hung], [waiting], [hung]], { a: 'EmptyResponses' }],
    ['a web server that closes without a response', times(3, { ...oneWay, ...web }), { a: 'EmptyResponses' }],
    [
      'the same between connections without a request',
      [oneWay, reading(5, [20, 54], [10, 56], { completed: 5, closed: 5 }), oneWay].map((one) => [
        { ...one, ...web },
      ]),
      { a: 'EmptyResponses' },
    ],
    [
      'one outside the sample',
      times(3, reading(5, [25, 71], [15, 52], {}, { ...web, isWholeTable: false })),
      { a: 'EmptyResponses' },
    ],
    ['large responses that are lost', times(3, { ...stalled, ...web }), { a: 'ResponsesStalled' }],
    ['one of two DR servers', times(3, served, stuck), { b: 'HandshakeIncomplete' }],
    [
      'new clients that fail beside old connections',
      times(3, reading(5, [900, 333], [900, 1400], { halfOpen: 5 })),
      { a: 'HandshakeIncomplete' },
    ],
    ['DR in a part of the table', times(3, { ...stuck, isWholeTable: false }), { a: 'HandshakeIncomplete' }],
    [
      'servers that each get one client in a while',
      [0, 1, 2].map((at) => [0, 1, 2].map((server) => (server === at ? reading(1, [3, 60], none) : idle))),
      { a: 'NoResponse', b: 'NoResponse', c: 'NoResponse' },
    ],
    [
      'silent DNS',
      times(3, reading(5, [5, 70], none, {}, { ...udp, expectsResponses: true })),
      { a: 'NoResponse' },
    ],
    [
      'a minute after the last client',
      [...times(3, stuck), ...times(12, idle)],
      { a: 'HandshakeIncomplete' },
    ],
  ];
  for (const [name, steps, faults] of cases) it(name, () => assert.deepEqual(play(steps), faults));
});

describe('traffic shows no fault', () => {
  const flood = (completed: number, more: Partial<ServerReading> = dr) =>
    reading(200 + completed, [400, 60], none, { halfOpen: 200, completed }, more);
  const cases: [string, ServerReading[][]][] = [
    ['an idle service', times(20, idle)],
    ['long-lived connections', times(20, reading(0, [900, 333], none, {}, dr))],
    ['synchronized entries on a backup', times(20, reading(0, none, none, { completed: 50 }))],
    ['the end of a failover', [[served], [stuck], [stuck], ...times(3, idle)]],
    ['syslog', times(20, reading(5, [500, 200], none, {}, udp))],
    ['syslog over TCP', times(20, oneWay)],
    ['long polls', times(20, { ...waiting, ...web })],
    [
      'a monitor that only connects',
      times(20, reading(5, [20, 54], [10, 56], { completed: 5, closed: 5 }, web)),
    ],
    ['a server that responds and leaks its sockets', times(20, stalled)],
    [
      'some clients that give up',
      times(20, reading(5, [25, 71], [40, 1100], { completed: 5, abandoned: 2, closed: 3 }, web)),
    ],
    [
      'after a hung server has recovered',
      [...times(5, hung), [reading(5, [25, 71], [20, 300], { completed: 5 })]],
    ],
    ['UDP with DR', times(20, reading(5, [5, 70], none, {}, { ...udp, ...dr, expectsResponses: true }))],
    ['a scan of one port, now and then', times(3, idle).flatMap(() => [[stuck], ...times(5, idle)])],
    ['a scan of a port range', times(20, reading(900, [900, 44], [900, 40], {}, { hasPortRange: true }))],
    [
      'a scan of a port range with DR',
      times(20, reading(900, [900, 44], none, {}, { ...busy, hasPortRange: true })),
    ],
    [
      'a flood that a NAT server acknowledges',
      times(20, reading(200, [200, 40], [600, 44], { halfOpen: 200 })),
    ],
    ['a flood, with real clients on only one server', times(20, flood(1), flood(0))],
    [
      'a flood that fills the sample',
      times(20, reading(50_000, [50_020, 60], none, { halfOpen: 200 }, { ...dr, isWholeTable: false })),
    ],
    [
      'a flood that fills the sample, with real clients on only one server',
      times(20, reading(5000, [5020, 60], none, {}, busy), reading(5000, [5000, 60], none, {}, busy)),
    ],
    ['connections without data outside the sample', times(20, reading(5, [20, 54], none, {}, busy))],
    ['after the repair', [...times(5, stuck), [served]]],
    ['when no more clients come', [...times(3, stuck), ...times(13, idle)]],
  ];
  for (const [name, steps] of cases) it(name, () => assert.deepEqual(play(steps), {}));

  it('syslog does not become a service that responds by ICMP errors', () => {
    const refused = reading(5, [5, 200], [5, 228], {}, udp);
    assert.equal(updateRecord(emptyRecord, new Map([['a', refused]]), 0).servedAtMs, undefined);
    assert.equal(
      updateRecord(emptyRecord, new Map([['a', reading(5, [5, 70], [5, 86], {}, udp)]]), 0).servedAtMs,
      0,
    );
  });
});

describe('two samples of the connection table', () => {
  const line = (port: string, state: string) =>
    `TCP C00002C8 ${port} C0000296 0050 C633640B 1F90 ${state}  59\n`;
  const sample = (isWhole: boolean, ...lines: string[]) =>
    readConnectionSample(Buffer.from(`Pro FromIP   FPrt\n${lines.join('')}`), isWhole);
  const old = line('A001', 'ESTABLISHED');

  it('give new entries and ended handshakes, without persistence entries or a line that is cut off', () => {
    const before = sample(true, old, line('A002', 'SYN_RECV'));
    const news = [
      line('A002', 'FIN_WAIT'),
      line('0000', 'NONE'),
      line('A003', 'SYN_RECV'),
      line('A004', 'SYN').trim(),
    ];
    const place = {
      protocol: 'TCP',
      client: '192.0.2.200',
      vip: '192.0.2.150',
      port: 80,
      rip: '198.51.100.11',
      serverPort: 8080,
    };
    assert.deepEqual(listNewConnections(before, sample(true, old, ...news)), [
      { ...place, phase: 'closed', isNew: true },
      { ...place, phase: 'halfOpen', isNew: true },
    ]);
  });

  it('give nothing that may have been behind the end of the first', () => {
    assert.deepEqual(
      listNewConnections(sample(false, old), sample(false, old, line('A002', 'TIME_WAIT'))),
      [],
    );
  });
});

it('conntrack counts as full only while it drops packets', () => {
  const full = { entries: 1000, limit: 1000, drops: 7 };
  assert.equal(isDropping(full, { ...full, drops: 8 }), true);
  assert.equal(isDropping(full, full), false);
  assert.equal(isDropping(full, { ...full, entries: 10, drops: 8 }), false);
});
