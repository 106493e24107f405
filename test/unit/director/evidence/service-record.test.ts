import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { parseIpAddress } from '#base';
import type { Flow } from '#capture';
import { DatagramEvidence } from '../../../../src/director/evidence/datagram-record.ts';
import { ServiceRecord } from '../../../../src/director/evidence/service-record.ts';

const silent = {
  protocol: 'TCP',
  client: parseIpAddress('203.0.113.1'),
  port: 80,
  vipEndpoint: 1,
  controlSeenMs: Infinity,
  plainSeenMs: Infinity,
  isForwardedSynSampled: true,
  forwardedTo: {},
  reply: 'none',
  lastRequestMs: 0,
  requestBytes: 0,
  responseBytes: 0,
  receivedBytes: 0,
} as Flow;
const lost = { isSynRepeated: true };
const open = { reply: 'passed', isEstablished: true, requestBytes: 80 } as const;
const served = { ...open, responseBytes: 500, receivedBytes: 500 };
const from = (network: number, host: number) => ({ client: parseIpAddress(`10.0.${network}.${host % 250}`) });

type Traffic = (second: number, server: string) => readonly Partial<Flow>[];

/** @returns the record, and the servers that it reports at each second */
function run(traffic: Traffic, { seconds = 60, isNat = true, serversKnownUntil = Infinity } = {}) {
  const record = new ServiceRecord();
  const reported = Array.from({ length: seconds }, (_, second) => {
    for (const server of ['a', 'b'])
      for (const parts of traffic(second, server))
        record.samples.push({
          flow: { ...silent, startMs: 1000 * second, ...parts },
          server: second < serversKnownUntil ? server : undefined,
          isNat,
        });
    if (second % 2 === 1) {
      record.expire(1000 * second + 600, () => {});
      record.evaluate({ serverCount: 2, responds: true }, 1000 * second + 600);
    }
    return [...record.findings.keys()].toSorted().join('');
  });
  return { record, reported };
}

/** Server b fails a share of its connections at random from second 30 to 150. */
function runRandomly(share: number): Promise<readonly string[][]> {
  return Array.fromAsync({ length: 100 }, async (_, seed) => {
    const draws = await fc.sample(fc.noBias(fc.nat(99)), { seed, numRuns: 150 });
    const traffic: Traffic = (at, server) => [
      { ...from(1, at), ...(server === 'b' && at >= 30 && draws[at] < 100 * share ? lost : served) },
    ];
    return run(traffic, { seconds: 190 }).reported;
  });
}

describe('the record of a service', () => {
  it('reports random failures of half of the connections in 30 s, and until the repair', async () => {
    const runs = await runRandomly(0.5);
    assert.ok(
      runs.filter((reported) => reported.slice(59, 150).every((names) => names === 'b')).length >= 99,
    );
    assert.deepEqual(new Set(runs.map((reported) => reported.at(-1))), new Set(['']));
  });

  for (const [name, failure] of Object.entries({ hung: open, stalled: { ...served, responseBytes: 9000 } }))
    it(`ends a total failure soon, although ${name} clients give up after the first served ones`, () => {
      const traffic: Traffic = (at) =>
        at % 2 === 0 ? [at < 30 ? { ...failure, clientEndMs: 2500 } : { ...served, clientEndMs: 10 }] : [];
      const { reported } = run(traffic);
      assert.deepEqual([reported[29], reported[41]], ['ab', '']);
    });

  it('keeps the description of a total failure while no more clients come', () => {
    const [early, late] = [34, 48].map(
      (seconds) => run((at) => (at < 30 ? [{ ...lost, ...from(1, at) }] : []), { seconds }).record.findings,
    );
    assert.deepEqual([late.size, late], [2, early]);
  });

  it('never reports a pause of 6 s with one stray failure before or after it', () => {
    const strays = Array.from({ length: 40 }, (_, at) => 10 + at);
    const isReported = (stray: number): boolean =>
      run((at) => [
        { ...from(1, at), ...(at === stray || (at >= 30 && at < 36) ? lost : served) },
      ]).reported.some(Boolean);
    assert.deepEqual(strays.filter(isReported), []);
  });

  it('never reports random failures of 2 %', async () => {
    assert.deepEqual(new Set((await runRandomly(0.02)).flat()), new Set(['']));
  });

  const faults: [string, Traffic, string, object][] = [
    [
      'a network that all servers drop',
      (at) => [
        { ...served, ...from(1, at) },
        { ...lost, ...from(2, at) },
      ],
      'ab',
      { clients: ['10.0.2.0/24'] },
    ],
    [
      'one client that only one server drops',
      (at, server) => [served, { ...(server === 'a' ? lost : served), ...from(2, 7) }],
      'a',
      { clients: ['10.0.2.7'] },
    ],
    [
      'impatient new clients of one server',
      (at, server) => [{ ...(server === 'b' && served), ...from(server === 'a' ? 1 : 2, at) }],
      'a',
      { share: 1 },
    ],
    [
      'the only sticky client of a server',
      (_at, server) => [server === 'a' ? { ...lost, ...from(2, 7) } : served],
      'a',
      { clients: ['10.0.2.7'] },
    ],
    [
      'one address with nine of ten connections',
      (at) => [...(at % 5 === 0 ? [served] : []), ...[1, 2].map(() => ({ ...lost, ...from(9, 1) }))],
      'ab',
      { clients: ['10.0.9.1'], mayBeBan: true },
    ],
    [
      'responses that the director drops',
      () => [{ ...lost, reply: 'arrived' }],
      'ab',
      { areRepliesStuck: true },
    ],
    [
      'one client in 8 s',
      (at, server) => (at % 16 === (server === 'a' ? 0 : 8) ? [lost] : []),
      'ab',
      { fault: 'NoResponse' },
    ],
    ['a server that hangs', () => [{ ...open, clientEndMs: 900 }], 'ab', { fault: 'EmptyResponses' }],
    [
      'lost responses',
      () => [{ ...served, responseBytes: 9000, clientEndMs: 900 }],
      'ab',
      { fault: 'ResponsesStalled' },
    ],
  ];
  for (const [name, traffic, servers, finding] of faults)
    it(`reports ${name}`, () => {
      const { record, reported } = run(traffic);
      assert.deepEqual(new Set(reported.slice(29)), new Set([servers]));
      assert.partialDeepStrictEqual(record.findings.get('a'), finding);
    });

  const healthy: [string, Traffic][] = [
    ['a banned client beside others', () => [served, ...[1, 2, 3].map(() => ({ ...lost, ...from(9, 1) }))]],
    [
      'three eager banned clients among many others',
      (at) => [
        { ...served, ...from(1, at) },
        { ...served, ...from(2, at) },
        ...[1, 2, 3].map((host) => ({ ...lost, ...from(9, host) })),
      ],
    ],
    [
      'a banned client that is the only one of a server',
      (_at, server) => [...(server === 'a' ? [served] : []), { ...lost, ...from(9, 1) }],
    ],
    ['a flood beside clients', (at) => [served, ...[1, 2, 3, 4].map((network) => from(network, at))]],
    ['a flood without TCP options', (at) => [{ lacksTcpOptions: true, ...from(1, at) }]],
    ['a monitor that resets the SYN-ACK', () => [{ isResetByClient: true }]],
    ['a port scan', (at) => [{ reply: 'refused', port: at }]],
    ['a pause of 7 s', (at) => [at > 20 && at < 28 ? lost : served]],
    ['connections whose packets were missed', () => [{ controlSeenMs: 10 }]],
    [
      'a monitor that leaves at once after a slow handshake',
      () => [{ ...open, lastRequestMs: 1000, clientEndMs: 1001 }],
    ],
    [
      'unused connections, of which one lacks the FIN of its server',
      (at) => [
        {
          ...open,
          requestBytes: 0,
          receivedBytes: 1,
          clientEndMs: 900,
          ...(at === 0 ? { controlSeenMs: 500 } : { serverEndMs: 900, hasServerFin: true }),
        },
      ],
    ],
    ['a stream that viewers leave', () => [{ ...served, clientEndMs: 900 }]],
    [
      'a monitor that sends less than any request',
      (at) => [at < 5 ? served : { ...open, requestBytes: 15, clientEndMs: 1000, serverEndMs: 1000 }],
    ],
  ];
  for (const [name, traffic] of healthy)
    it(`is quiet about ${name}`, () => {
      for (const isNat of [true, false])
        assert.deepEqual(new Set(run(traffic, { isNat }).reported), new Set(['']));
    });

  it('is quiet after a flood, when the sample no longer shows the servers of its clients', () => {
    const traffic: Traffic = (at) => [served, ...(at < 30 ? [1, 2, 3, 4] : []).map((one) => from(one, at))];
    assert.deepEqual(new Set(run(traffic, { serversKnownUntil: 30 }).reported), new Set(['']));
  });

  it('forgets the failures of a server that was taken out of service', () => {
    const { record } = run(() => [lost]);
    record.forgetFailures('a', 60_000);
    record.evaluate({ serverCount: 2, responds: true }, 60_000);
    assert.deepEqual([...record.findings.keys()], ['b']);
  });

  it('has lost clients only if those fail that it has served', () => {
    const hasLost = (network: number): boolean =>
      run((at) => [at < 20 ? { ...served, ...from(1, at) } : { ...lost, ...from(network, at % 20) }]).record
        .hasLostClients;
    assert.deepEqual([hasLost(1), hasLost(2)], [true, false]);
  });

  it('stops suspecting at a steady share of harmless failures, until that grows', () => {
    const traffic: Traffic = (at) => [
      served,
      { ...lost, ...from(9, 1) },
      ...(at > 80 ? [from(1, at), from(2, at)] : []),
    ];
    assert.deepEqual(
      [20, 80, 92].map((seconds) => run(traffic, { seconds }).record.suspectDestinations),
      [[1], [], [1]],
    );
  });
});

describe('the record of a UDP service that has responded to requests of 100 bytes', () => {
  const cases = [
    ['reports such requests without responses', { flows: 8, bytes: 100, responses: 0 }, false, 1],
    ['reports half of them if each must get one', { flows: 8, bytes: 100, responses: 4 }, true, 0.5],
    ['is quiet about short keep-alives', { flows: 8, bytes: 4, responses: 0 }, true, undefined],
    ['is quiet about long ones in old flows', { flows: 0, bytes: 100, responses: 0 }, false, undefined],
  ] as const;
  for (const [name, later, responds, share] of cases)
    it(name, () => {
      const record = new DatagramEvidence();
      for (const [at, { flows, bytes, responses }] of [
        { flows: 8, bytes: 100, responses: 8 },
        later,
        later,
        later,
        later,
      ].entries()) {
        const growth = {
          connections: flows,
          packetsIn: 8,
          bytesIn: 8 * (28 + bytes),
          packetsOut: responses,
          bytesOut: 300 * responses,
        };
        record.add('a', growth, { family: 'IPv4', responds }, 5000 * at);
      }
      assert.equal(record.findings.get('a')?.share.toPrecision(1), share?.toPrecision(1));
    });
});

it('a UDP service whose requests are even shorter is quiet about keep-alives too', () => {
  const record = new DatagramEvidence();
  for (const [at, bytes] of [1, 4, 4, 4, 4].entries()) {
    const packetsOut = Number(at === 0);
    record.add(
      'a',
      { connections: 1, packetsIn: 1, bytesIn: 28 + bytes, packetsOut, bytesOut: 300 * packetsOut },
      { family: 'IPv4', responds: false },
      5000 * at,
    );
  }
  assert.equal(record.findings.size, 0);
});
